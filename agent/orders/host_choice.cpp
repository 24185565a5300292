#include "agent/orders/host_choice.hpp"

#include "agent/net/decimal.hpp"

#include <algorithm>
#include <cstring>
#include <map>
#include <set>
#include <sstream>
#include <utility>

namespace agent::orders {
namespace {

constexpr std::string_view meta_key = "meta.";

// The values that one key may have. Without any, it may have all.
struct Alternatives {
    std::set<std::string> values = {};
    std::vector<std::string> prefixes = {};

    void add(std::string value) {
        if (!value.ends_with('*')) return static_cast<void>(values.insert(std::move(value)));
        value.pop_back();
        prefixes.push_back(std::move(value));
    }
    [[nodiscard]] bool is_any() const { return values.empty() && prefixes.empty(); }
    [[nodiscard]] bool allows(std::string_view value) const {
        const auto begins = [value](const auto& prefix) { return value.starts_with(prefix); };
        return is_any() || values.contains(std::string(value)) ||
               std::any_of(prefixes.begin(), prefixes.end(), begins);
    }
};

struct Terms {
    Alternatives hosts, services;  // in small letters
    Alternatives tags, zones;
    std::map<std::string, Alternatives> meta;

    // Null for an unknown key.
    Alternatives* find(const std::string& key) {
        if (key == "host" || key == "node") return &hosts;
        if (key == "service") return &services;
        if (key == "tag") return &tags;
        if (key == "zone") return &zones;
        const bool is_meta = key.starts_with(meta_key) && key != meta_key;
        return is_meta ? &meta[key.substr(meta_key.size())] : nullptr;
    }
    [[nodiscard]] bool need_instance() const { return !services.is_any() || !tags.is_any(); }

    // An instance's own metadata takes precedence over its host's.
    [[nodiscard]] bool
    allow(const NodeRecord& node, std::string_view zone, const Params& own) const {
        const auto has = [&](const auto& wanted) {
            const auto& from = own.contains(wanted.first) ? own : node.meta;
            const auto found = from.find(wanted.first);
            return found != from.end() && wanted.second.allows(found->second);
        };
        return hosts.allows(fold_case(node.name)) && zones.allows(zone) &&
               std::all_of(meta.begin(), meta.end(), has);
    }
    [[nodiscard]] bool allow(const catalog::InstanceView& instance) const {
        const auto own = instance.record.tags();
        const auto is_wanted = [this](auto tag) { return tags.allows(tag); };
        if (!tags.is_any() && std::none_of(own.begin(), own.end(), is_wanted)) return false;
        return allow(instance.node->record,
                     instance.zone(),
                     meta.empty() ? Params() : instance.record.meta());
    }
    // The tags, the zone and the metadata of an absent host are unknown.
    [[nodiscard]] bool may_allow(const overview::AbsentHost& host) const {
        const auto is_wanted = [this](const auto& name) {
            return services.allows(fold_case(name));
        };
        return host.why != overview::Absence::revoked && hosts.allows(fold_case(host.node)) &&
               (!need_instance() ||
                std::any_of(host.services.begin(), host.services.end(), is_wanted));
    }
};

Parsed<Terms> parse_terms(const std::vector<std::string>& written) {
    Terms terms;
    std::size_t count = 0;
    for (const auto& term : written) {
        if (term == "all") continue;
        const auto equals = term.find('=');
        auto* const to = terms.find(equals == std::string::npos ? "host" : term.substr(0, equals));
        if (to == nullptr)
            return {{},
                    "cannot choose hosts by \"" + term.substr(0, equals) +
                        "\": use service, tag, zone, meta.KEY or host"};
        std::istringstream values(term.substr(equals + 1) + ",");
        for (std::string value; std::getline(values, value, ',');) {
            if (value.empty()) return {{}, "a value is missing in \"" + term + "\""};
            if (++count > terms_max) return {{}, "too many terms choose the hosts"};
            to->add(to == &terms.hosts || to == &terms.services ? fold_case(value) : value);
        }
    }
    return {std::move(terms), {}};
}

bool has_own_agent(const catalog::InstanceView& instance) {
    return instance.node && !instance.node->record.external && instance.hold == catalog::Hold::none;
}

std::set<std::string> find_present(const Terms& terms, const catalog::SavedCatalog& catalog) {
    std::set<std::string> hosts;
    if (!terms.need_instance()) {
        for (const auto& node : catalog.nodes) {
            const auto& record = node->record;
            if (!record.external && terms.allow(record, record.zone, {})) hosts.insert(record.name);
        }
        return hosts;
    }
    for (const auto& service : catalog.services) {
        if (!terms.services.allows(fold_case(service->name))) continue;
        for (const auto& instance : service->instances)
            if (has_own_agent(instance) && terms.allow(instance))
                hosts.insert(instance.node->record.name);
    }
    return hosts;
}

// Returns a host that was named and does not exist; empty: none.
std::string find_stranger(const Terms& terms, const Fleet& fleet) {
    auto named = terms.hosts.values;
    if (named.empty()) return {};
    for (const auto& node : fleet.catalog.nodes)
        if (!node->record.external) named.erase(fold_case(node->record.name));
    for (const auto& host : fleet.absent)
        if (host.why != overview::Absence::revoked) named.erase(fold_case(host.node));
    return named.empty() ? "" : *named.begin();
}

// web2 comes before web10.
void sort_hosts(std::vector<std::string>& hosts) {
    std::sort(hosts.begin(), hosts.end(), [](const auto& a, const auto& b) {
        return ::strverscmp(a.c_str(), b.c_str()) < 0;
    });
}

void choose_hosts(Order& order, const Terms& terms, const Fleet& fleet) {
    const auto is_eligible = [&](const auto& host) {
        return !fleet.is_eligible || fleet.is_eligible(host);
    };
    const auto present = find_present(terms, fleet.catalog);
    std::copy_if(present.begin(), present.end(), std::back_inserter(order.hosts), is_eligible);
    for (const auto& host : fleet.absent) {
        if (present.contains(host.node) || !terms.may_allow(host) || !is_eligible(host.node))
            continue;
        const bool is_named = terms.hosts.values.contains(fold_case(host.node));
        (is_named && !fleet.is_eligible ? order.hosts : order.away).push_back(host.node);
    }
    sort_hosts(order.hosts);
    sort_hosts(order.away);
}

// A share is rounded down, but one host may always act. Returns 0 for all at once.
std::optional<std::uint32_t> parse_batch(std::string_view text, std::size_t hosts) {
    constexpr std::int64_t percent = 100;
    if (text.empty()) return 0;
    const bool is_share = text.ends_with('%');
    const auto number = net::parse_decimal(text.substr(0, text.size() - (is_share ? 1 : 0)));
    if (!number || *number < 1 || (is_share && *number > percent)) return std::nullopt;
    const auto all = static_cast<std::int64_t>(hosts);
    return std::clamp<std::int64_t>(is_share ? all * *number / percent : *number, 1, all);
}

using Places = std::map<std::string_view, std::uint32_t>;  // in the order's hosts
using Groups = std::set<std::set<std::uint32_t>>;

// A service on a single host cannot be spared, and one on more hosts than a batch has needs no care.
void group_services(const Order& order, const Places& places, const Fleet& fleet, Groups& to) {
    for (const auto& service : fleet.catalog.services) {
        std::set<std::uint32_t> group;
        const auto is_inside = [&](const auto& instance) {
            if (instance.health == Health::critical) return true;
            const auto place = places.find(instance.record.node());
            if (place != places.end()) group.insert(place->second);
            return place != places.end() && group.size() <= order.batch;
        };
        const auto& instances = service->instances;
        if (std::all_of(instances.begin(), instances.end(), is_inside) && group.size() > 1)
            to.insert(std::move(group));
    }
}

// Servers of the core act one at a time, so that a majority stays. Without a batch, that holds only
// for those that reboot.
void group_servers(const Order& order, const Places& places, const Fleet& fleet, Groups& to) {
    std::vector<std::uint32_t> servers;
    for (const auto& node : fleet.catalog.nodes) {
        const auto place = places.find(node->record.name);
        if (node->record.raft_id.empty() || place == places.end()) continue;
        if (order.batch == 0 && !fleet.reboots(node->record.name)) continue;
        for (const auto other : servers) to.insert({other, place->second});
        servers.push_back(place->second);
    }
}

void find_groups(Order& order, const Fleet& fleet) {
    Places places;
    for (const auto& host : order.hosts) places.emplace(host, places.size());
    Groups groups;
    if (order.batch > 0) group_services(order, places, fleet, groups);
    group_servers(order, places, fleet, groups);
    for (const auto& group : groups) order.groups.emplace_back(group.begin(), group.end());
}

std::string say_none_matches(const Order& order, const Targets& targets, bool only_offering) {
    std::string why = "no host";
    if (only_offering) why += " with [[" + order.kind + "]] \"" + order.name + "\"";
    why += targets.on.empty() ? " is there" : " matches";
    for (const auto& term : targets.on) why += " " + term;
    if (!order.away.empty()) why += " now; " + order.away.front() + " is away";
    return why;
}

}  // namespace

Parsed<Order> address(Order order, const Targets& targets, const Fleet& fleet) {
    if (targets.on.empty() && !fleet.is_eligible)
        return {{}, "say which hosts are meant, such as service=web, host1 or all"};
    const auto terms = parse_terms(targets.on);
    if (!terms.value) return {{}, terms.error};
    if (const auto stranger = find_stranger(*terms.value, fleet); !stranger.empty())
        return {{}, "the cluster has no host \"" + stranger + "\""};
    choose_hosts(order, *terms.value, fleet);
    if (order.hosts.empty())
        return {{}, say_none_matches(order, targets, fleet.is_eligible != nullptr)};
    if (order.hosts.size() > hosts_max)
        return {{}, "an order can have at most " + std::to_string(hosts_max) + " hosts"};
    const auto batch = parse_batch(targets.batch, order.hosts.size());
    if (!batch)
        return {{},
                "the batch must be a number of hosts or a share, such as 3 or 10%, not \"" +
                    targets.batch + "\""};
    order.batch = *batch;
    if (order.batch != 1) find_groups(order, fleet);
    order.stops_on_failure = targets.stops_on_failure;
    order.reason = targets.reason;
    return {std::move(order), {}};
}

}  // namespace agent::orders
