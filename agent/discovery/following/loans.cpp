#include "agent/discovery/following/loans.hpp"

#include <utility>

namespace agent::following {

template <class View>
void Loans::Shelf<View>::add(const std::string& name,
                             std::shared_ptr<const View> view,
                             Changes& changes) {
    auto& borrowed = views[name];
    ++borrowed.loans;
    changes.push_back({std::exchange(borrowed.shown, view), std::move(view)});
}

template <class View>
void Loans::Shelf<View>::remove(const std::string& name, Changes& changes) {
    auto& borrowed = views.at(name);
    if (--borrowed.loans > 0) return;
    if (borrowed.shown) changes.push_back({std::move(borrowed.shown), nullptr});
    views.erase(name);
}

template <class View>
std::shared_ptr<const View> Loans::Shelf<View>::hand_over(const std::string& name) {
    const auto found = views.find(name);
    return found == views.end() ? nullptr : std::exchange(found->second.shown, nullptr);
}

Loans::Publication Loans::merge(const Publication& of_catalog) {
    auto merged = of_catalog;
    for (auto& [before, after] : merged.services)
        if (!before) before = services_.hand_over(after->name);
    for (auto& [before, after] : merged.nodes)
        if (!before) before = nodes_.hand_over(after->record.name);
    state_ = of_catalog;
    state_.services.clear();
    state_.nodes.clear();
    return merged;
}

Loans::Publication
Loans::lend(const Subject& subject, const catalog::SavedCatalog& excerpt, TimePoint asked_at) {
    const auto followed = coverage_.lists();
    auto publication = state_;
    Loan loan{asked_at};
    for (const auto& service : excerpt.services) {
        if (followed->services->contains(service->name)) continue;
        loan.services.push_back(service->name);
        services_.add(service->name, service, publication.services);
    }
    for (const auto& node : excerpt.nodes) {
        // An instance carries its node with it.
        if (subject.kind == Subject::Kind::service) break;
        if (followed->nodes->contains(node->record.name)) continue;
        loan.nodes.push_back(node->record.name);
        nodes_.add(node->record.name, node, publication.nodes);
    }
    give_back(std::exchange(loans_[subject], std::move(loan)), publication);
    return publication;
}

Loans::Publication Loans::end(const std::function<bool(const Subject&, TimePoint)>& is_over) {
    auto publication = state_;
    std::erase_if(loans_, [&](const auto& loan) {
        if (!is_over(loan.first, loan.second.asked_at)) return false;
        give_back(loan.second, publication);
        return true;
    });
    return publication;
}

void Loans::give_back(const Loan& loan, Publication& to) {
    for (const auto& name : loan.services) services_.remove(name, to.services);
    for (const auto& name : loan.nodes) nodes_.remove(name, to.nodes);
}

std::optional<Loans::TimePoint> Loans::asked_at(const Subject& subject) const {
    const auto found = loans_.find(subject);
    return found == loans_.end() ? std::nullopt : std::optional(found->second.asked_at);
}

std::vector<Subject> Loans::contents(const Subject& subject) const {
    std::vector<Subject> all;
    const auto found = loans_.find(subject);
    if (found == loans_.end()) return all;
    for (const auto& name : found->second.services) all.emplace_back(Subject::Kind::service, name);
    for (const auto& name : found->second.nodes) all.emplace_back(Subject::Kind::node, name);
    return all;
}

std::vector<std::shared_ptr<const catalog::ServiceView>>
Loans::find_service(std::string_view name) const {
    std::vector<std::shared_ptr<const catalog::ServiceView>> all;
    for (const auto& borrowed : catalog::spellings(services_.views, name))
        if (borrowed.shown) all.push_back(borrowed.shown);
    return all;
}

std::vector<std::string> Loans::spellings_of_node(std::string_view name) const {
    std::vector<std::string> all;
    const auto [first, last] = nodes_.views.equal_range(catalog::AnyCase{name});
    for (auto at = first; at != last; ++at) all.push_back(at->first);
    return all;
}

}  // namespace agent::following
