#include "agent/discovery/following/excerpt_cache.hpp"

#include <utility>

namespace agent::following {

template <class View>
void ExcerptCache::Views<View>::add(const std::string& name,
                                    std::shared_ptr<const View> view,
                                    Changes& changes) {
    auto& cached = views[name];
    ++cached.excerpts;
    changes.push_back({std::exchange(cached.shown, view), std::move(view)});
}

template <class View>
void ExcerptCache::Views<View>::remove(const std::string& name, Changes& changes) {
    auto& cached = views.at(name);
    if (--cached.excerpts > 0) return;
    if (cached.shown) changes.push_back({std::move(cached.shown), nullptr});
    views.erase(name);
}

template <class View>
std::shared_ptr<const View> ExcerptCache::Views<View>::hand_over(const std::string& name) {
    const auto found = views.find(name);
    return found == views.end() ? nullptr : std::exchange(found->second.shown, nullptr);
}

ExcerptCache::Publication ExcerptCache::merge(const Publication& of_catalog) {
    auto merged = of_catalog;
    for (auto& [before, after] : merged.services)
        if (!before) before = services_.hand_over(after->name);
    for (auto& [before, after] : merged.nodes)
        if (!before) before = nodes_.hand_over(after->record.name);
    state_ = without_changes(of_catalog);
    return merged;
}

ExcerptCache::Publication ExcerptCache::put(const Subject& subject,
                                            const catalog::SavedCatalog& excerpt,
                                            TimePoint asked_at) {
    const auto followed = coverage_.lists();
    auto publication = state_;
    Entry entry{asked_at};
    for (const auto& service : list_whole(excerpt)) {
        if (followed->services->contains(service->name)) continue;
        entry.services.push_back(service->name);
        services_.add(service->name, service, publication.services);
    }
    for (const auto& node : excerpt.nodes) {
        // An instance carries its node with it.
        if (subject.kind == Subject::Kind::service) break;
        if (followed->nodes->contains(node->record.name)) continue;
        entry.nodes.push_back(node->record.name);
        nodes_.add(node->record.name, node, publication.nodes);
    }
    release(std::exchange(entries_[subject], std::move(entry)), publication);
    return publication;
}

ExcerptCache::Publication
ExcerptCache::end(const std::function<bool(const Subject&, TimePoint)>& is_over) {
    auto publication = state_;
    std::erase_if(entries_, [&](const auto& entry) {
        if (!is_over(entry.first, entry.second.asked_at)) return false;
        release(entry.second, publication);
        return true;
    });
    return publication;
}

void ExcerptCache::release(const Entry& entry, Publication& to) {
    for (const auto& name : entry.services) services_.remove(name, to.services);
    for (const auto& name : entry.nodes) nodes_.remove(name, to.nodes);
}

std::optional<ExcerptCache::TimePoint> ExcerptCache::asked_at(const Subject& subject) const {
    const auto found = entries_.find(subject);
    return found == entries_.end() ? std::nullopt : std::optional(found->second.asked_at);
}

std::vector<Subject> ExcerptCache::contents(const Subject& subject) const {
    std::vector<Subject> all;
    const auto found = entries_.find(subject);
    if (found == entries_.end()) return all;
    for (const auto& name : found->second.services) all.emplace_back(Subject::Kind::service, name);
    for (const auto& name : found->second.nodes) all.emplace_back(Subject::Kind::node, name);
    return all;
}

std::vector<std::shared_ptr<const catalog::ServiceView>>
ExcerptCache::find_service(std::string_view name) const {
    std::vector<std::shared_ptr<const catalog::ServiceView>> all;
    for (const auto& cached : catalog::spellings(services_.views, name))
        if (cached.shown) all.push_back(cached.shown);
    return all;
}

std::vector<std::string> ExcerptCache::spellings_of_node(std::string_view name) const {
    std::vector<std::string> all;
    const auto [first, last] = nodes_.views.equal_range(catalog::AnyCase{name});
    for (auto at = first; at != last; ++at) all.push_back(at->first);
    return all;
}

}  // namespace agent::following
