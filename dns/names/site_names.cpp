#include "dns/names/site_names.hpp"

#include "agent/discovery/catalog/any_case.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace dns {

namespace {

// The plain name of a service with a rule. It is `any`, except for browsing.
class FailoverSource final : public AnswerSource {
public:
    FailoverSource(SiteNames::Version any, SiteNames::Version home)
        : any_(std::move(any)), home_(std::move(home)) {}

    [[nodiscard]] AnswerSet compile(const Kinds& wanted) const override {
        return (home_ && has(wanted, Slot::ptr) ? home_ : any_)->compile(wanted);
    }
    [[nodiscard]] const Answers* find_below(std::string_view key) const override {
        const bool is_browsed = Grammar::split_at_service(key).value().is_browsed;
        return (home_ && is_browsed ? home_ : any_)->find_below(key);
    }

private:
    const SiteNames::Version any_;
    const SiteNames::Version home_;  // null: this site lacks the service
};

Labels key_in_site(Labels key, std::string_view site) {
    append_label(key, site);
    return key;
}

}  // namespace

bool SiteNames::note(const Labels& key,
                     std::string_view name,
                     const View& view,
                     const Version& home) {
    if (view && view->abroad) {
        auto service = services_.find(key);
        if (service == services_.end())
            service = services_.emplace(key, Service{.plain = home}).first;
        service->second.spellings.insert_or_assign(std::string(name), view);
        return true;
    }
    const auto service = services_.find(key);
    if (service == services_.end()) return false;
    service->second.spellings.erase(std::string(name));
    return true;
}

// The name with the datacenter must have its own source for as long as the plain one fails over.
void SiteNames::put(const Labels& key, const Version& home) {
    auto& table = compilation_.table;
    const auto found = services_.find(key);
    if (found == services_.end())
        return home ? table.put_in_table(key, home) : table.remove_from_table(Space::forward, key);
    auto& service = found->second;
    const auto before =
        std::exchange(service.versions, std::make_shared<const SiteVersions>(build(service, home)));
    const auto& after = *service.versions;
    put_sites(key, *before, after);
    put_plain(key, service, home);
    for (const auto& [site, version] : before->by_site) {
        if (after.by_site.contains(site)) continue;
        table.remove_from_table(Space::sites, key_in_site(key, site));
        service.tags.erase(site);
    }
    if (service.spellings.empty()) services_.erase(found);
}

std::shared_ptr<const SiteVersions> SiteNames::find(const Labels& key) const {
    const auto service = services_.find(key);
    return service == services_.end() ? nullptr : service->second.versions;
}

SiteVersions SiteNames::build(Service& service, const Version& home) {
    if (service.spellings.empty()) return {};
    std::vector<View> spellings;
    for (const auto& [name, view] : service.spellings) spellings.push_back(view);
    if (home) {
        for (const auto& view : home->content().views)
            if (!service.spellings.contains(view->name)) spellings.push_back(view);
    }
    SiteVersions versions{agent::catalog::unite(spellings)};
    const auto& whole = *versions.whole;
    for (const auto& part : whole.abroad->parts)
        versions.by_site[part.site] = build_site(service, whole.name, part);

    ServiceContent content{.views = {versions.whole},
                           .looping = home ? home->content().looping : AliasLoops::Addresses(),
                           .tags = join_tags(versions, home)};
    for (const auto scope : {agent::catalog::Scope::any, agent::catalog::Scope::all}) {
        content.where = {scope};
        const auto earlier = service.versions->find(content.site());
        versions.by_site[std::string(content.site())] =
            std::make_shared<const ServiceVersion>(compilation_, content, earlier.get());
    }
    if (whole.abroad->rule) versions.by_site[std::string(home_site)] = home;
    return versions;
}

// Its view has no other site, so that it does not keep their former instances alive.
SiteNames::Version SiteNames::build_site(Service& service,
                                         const std::string& name,
                                         const agent::catalog::SitePart& part) {
    using agent::catalog::Abroad;
    static const agent::catalog::SitePart none{};
    auto earlier = service.versions->find(part.site);
    const auto& was = earlier ? earlier->content().views.front()->abroad->parts.front() : none;
    const auto changes = part.instances.changes_since(was.instances);
    if (changes.empty() && part.state == was.state && part.standing == was.standing) return earlier;

    auto& uses = service.tags[part.site];
    const auto count = [&](const agent::catalog::InstanceView* instance, int by) {
        if (instance == nullptr) return;
        for (const auto& tag : tags_of(instance->record.tags()))
            if (Grammar::tag_key(tag, name) && (uses[tag] += by) == 0) uses.erase(tag);
    };
    for (const auto& [before, after] : changes) {
        count(after, 1);
        count(before, -1);
    }
    const agent::catalog::ServiceView view{
        name, part.index, {}, std::make_shared<const Abroad>(Abroad{nullptr, {part}})};
    ServiceContent content{.views = {std::make_shared<const agent::catalog::ServiceView>(view)},
                           .looping = {},
                           .tags = choose_tags(uses, compilation_),
                           .where = {agent::catalog::Scope::site, part.site}};
    return std::make_shared<const ServiceVersion>(compilation_, std::move(content), earlier.get());
}

std::shared_ptr<const Tags> SiteNames::join_tags(const SiteVersions& versions,
                                                 const Version& home) const {
    std::set<std::string_view> joined;
    const auto add = [&](const Version& version) {
        if (!version || !version->content().tags) return;
        for (const auto& tag : *version->content().tags)
            if (joined.size() < compilation_.options.tags_max) joined.insert(tag);
    };
    add(home);
    for (const auto& part : versions.whole->abroad->parts) add(versions.find(part.site));
    return std::make_shared<const Tags>(joined.begin(), joined.end());
}

void SiteNames::put_sites(const Labels& key,
                          const SiteVersions& before,
                          const SiteVersions& after) {
    for (const auto& [site, version] : after.by_site) {
        if (!version || version != before.find(site))
            compilation_.table.put_in_site(key_in_site(key, site), version);
    }
}

void SiteNames::put_plain(const Labels& key, Service& service, const Version& home) {
    const auto& versions = *service.versions;
    std::shared_ptr<const AnswerSource> plain = home;
    std::shared_ptr<const Tags> tags;
    if (versions.whole && versions.whole->abroad->rule) {
        const auto any = versions.find(agent::sites::any_site);
        plain = std::make_shared<const FailoverSource>(any, home);
        tags = any->content().tags;
    }
    retain_implied(service, std::move(tags));
    if (std::exchange(service.plain, plain) == plain) return;
    if (plain)
        compilation_.table.put_in_table(key, std::move(plain));
    else
        compilation_.table.remove_from_table(Space::forward, key);
}

void SiteNames::retain_implied(Service& service, std::shared_ptr<const Tags> tags) {
    const auto before = std::exchange(service.implied, std::move(tags));
    if (before && service.implied && *before == *service.implied) return;
    const auto parents_of = [](const std::shared_ptr<const Tags>& of) {
        if (!of) return std::vector<Labels>();
        auto parents = Grammar::implied_by_tag("tcp");
        for (const auto& tag : *of)
            std::ranges::move(Grammar::implied_by_tag(tag), std::back_inserter(parents));
        return parents;
    };
    for (const auto& name : parents_of(service.implied))
        compilation_.table.retain(Space::forward, name);
    for (const auto& name : parents_of(before)) compilation_.table.release(Space::forward, name);
}

}  // namespace dns
