#include "dns/names/alias_loops.hpp"

#include "dns/names/target.hpp"

#include <algorithm>

namespace dns {

namespace {

// Removes the tags from the key of a service, and returns them.
Tags take_tags(Labels& key) {
    constexpr std::string_view kind{"\7service"};
    Tags tags;
    while (key.size() > 1U + static_cast<std::uint8_t>(key[0]) + kind.size()) {
        tags.push_back(key.substr(1, static_cast<std::uint8_t>(key[0])));
        key.erase(0, 1 + tags.back().size());
    }
    return tags;
}

}  // namespace

// Returns the key that answers for a complete name; empty if the name is not in our domain.
Labels AliasLoops::key_of(const Labels& name) const {
    QueryName read;
    Place place;
    if (!read_name(octets(name), 0, read)) return {};
    grammar_.locate(read, place);
    if (place.kind != Place::Kind::key || place.zone->space != Space::forward) return {};
    const bool may_be_one = text(place.key).ends_with(Grammar::one_label);
    if (may_be_one && cname_of(Labels(text(place.key))).empty()) Grammar::map_one_to_service(place);
    Labels key(text(place.key));
    if (!Grammar::is_query(place.key)) return key;
    return Grammar::service_key(service_of_query_(key)).value_or(key);
}

// Removes a site that includes this one from a complete name. count() must not depend on this,
// because the name of this site can change between an instance's coming and going.
Labels AliasLoops::without_site(const Labels& name) const {
    QueryName read;
    Place place;
    if (!read_name(octets(name), 0, read)) return name;
    grammar_.locate(read, place);
    if (place.key.empty() || place.zone->space != Space::forward || place.end != place.apex_at)
        return name;
    const ReadSection section;
    const auto* const own = table_.find(Space::forward, place.key);
    if (own != nullptr && !own->is_mere_parent()) return name;
    const auto [site, labels] = Grammar::split_at_site(read, place);
    const bool has_home = is_several_sites(site) || grammar_.is_datacenter(site) ||
                          table_.find_site(table_.name_site(site)) == SiteKind::own;
    return has_home && labels > 0 ? name.substr(0, read.label_at[labels]) + grammar_.domain()
                                  : name;
}

// Returns the CNAME of a name or of the wildcard that answers for it; empty if there is none.
Labels AliasLoops::cname_of(const Labels& key) const {
    const ReadSection section;
    const auto* answers = table_.find(Space::forward, octets(key));
    for (auto parent = key; answers == nullptr && !parent.empty();) {
        parent.erase(0, 1U + static_cast<std::uint8_t>(parent[0]));
        answers = table_.find(Space::forward, octets("\1*" + parent));
        if (table_.find(Space::forward, octets(parent)) != nullptr) break;
    }
    const auto* cname = answers == nullptr ? nullptr : answers->find(Slot::cname);
    constexpr std::size_t rdata_at = 12;  // after the owner, type, class, TTL and length
    return cname == nullptr ? Labels() : Labels(text(cname->record(0).subspan(rdata_at)));
}

bool AliasLoops::count(const Labels& service,
                       const agent::catalog::InstanceView& instance,
                       int by) {
    const auto address = instance.record.address();
    const auto name =
        address.empty() || parse_host_ip(address) ? std::nullopt : parse_hostname(address);
    const auto key = name ? key_of(*name) : Labels();
    if (key.empty() || key.ends_with("\4node")) return false;
    auto& aliases = services_[service];
    auto& groups = aliases[std::string(address)];
    const auto group = groups.try_emplace(tags_of(instance.record.tags())).first;
    group->second += by;
    if (group->second > 0) return by > 0 && group->second == 1;
    groups.erase(group);
    if (groups.empty()) aliases.erase(std::string(address));
    if (aliases.empty()) services_.erase(service);
    return true;
}

bool AliasLoops::leads_to(const Labels& service, const std::string& address) const {
    std::vector<Labels> names{parse_hostname(address).value()};
    const auto visit = [&](const Labels& name) {
        if (names.size() < alias_names_max && std::count(names.begin(), names.end(), name) == 0)
            names.push_back(name);
    };
    // NOLINTNEXTLINE(modernize-loop-convert): visit() appends to the list
    for (std::size_t i = 0; i < names.size(); ++i) {
        auto key = key_of(without_site(names[i]));
        if (key.empty()) continue;
        if (!key.ends_with("\7service")) {
            visit(cname_of(key));
            continue;
        }
        const auto labels = take_tags(key);
        const auto several = as_set(labels);
        const Tags one{as_one_tag(labels)};
        const auto found = services_.find(key);
        if (found == services_.end()) continue;
        const auto is_asked = [&](const auto& group) {
            return has_all(group.first, several) || (!labels.empty() && has_all(group.first, one));
        };
        for (const auto& [next, groups] : found->second) {
            if (std::none_of(groups.begin(), groups.end(), is_asked)) continue;
            if (key == service) return true;
            visit(parse_hostname(next).value());
        }
    }
    return false;
}

AliasLoops::Addresses AliasLoops::find(const Labels& service) const {
    Addresses looping;
    const auto found = services_.find(service);
    if (found == services_.end()) return looping;
    for (const auto& [address, groups] : found->second) {
        if (leads_to(service, address)) looping.insert(address);
    }
    return looping;
}

}  // namespace dns
