#include "agent/cluster/rights/znode_rules.hpp"

#include "agent/base/model/service.hpp"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string_view>

namespace agent::rights {
namespace {

using coord::Ruling;
using Kind = coord::ZnodeUse::Kind;

constexpr std::string_view quotas = "/zookeeper/quota";
constexpr std::string_view own_root = "/roster";
constexpr std::size_t number_bytes = 11;  // "-0000000012", at the end of a note's name
constexpr Ruling refused{.is_allowed = false};

// The first two names of a path below /services or /roster: "/services/web/1@host1" has web and
// 1@host1.
struct Place {
    bool is_service = false;  // otherwise, below /roster
    std::string_view area;
    std::string_view item;
    bool is_below = false;  // the path has further names

    // The node that owns the znode, escaped; empty: none.
    [[nodiscard]] std::string_view owner() const {
        if (is_note()) return item.substr(0, item.size() - std::min(item.size(), number_bytes));
        if (!is_named_like_instance()) return is_of_node() ? item : std::string_view();
        const auto at = item.rfind('@');
        return at == std::string_view::npos ? std::string_view() : item.substr(at);
    }
    [[nodiscard]] bool is_named_like_instance() const {
        return is_service || is_any({"namesakes"});
    }
    // Says who did something. The name has the host that wrote it.
    [[nodiscard]] bool is_note() const { return is_any({"journal"}) && !item.empty(); }
    [[nodiscard]] bool is_of_node() const {
        return is_any({"nodes",
                       "stats",
                       "sinks",
                       "witnesses",
                       "repairs",
                       "placed",
                       "failures",
                       "checkers",
                       "suspects"});
    }
    // The znode of a service, whose data may list instances.
    [[nodiscard]] bool is_service_itself() const {
        return is_service && !area.empty() && item.empty();
    }
    // Only agents may read or write these.
    [[nodiscard]] bool is_secret() const {
        return is_any({"kv",
                       "consul",
                       "acl",
                       "renewals",
                       "journal",
                       "orders",
                       "turns",
                       "files",
                       "placed",
                       "links",
                       "copied",
                       "imported"});
    }
    // Only servers may write these, so that a revoked host cannot leave a token behind, and no host
    // can say that others are lost.
    [[nodiscard]] bool is_of_servers() const {
        return is_any({"acl",
                       "authority",
                       "asks",
                       "deadlines",
                       "findings",
                       "hosts",
                       "orders",
                       "files",
                       "expected",
                       "splits",
                       "virtual",
                       "sites",
                       "links",
                       "failover",
                       "copied",
                       "imported"});
    }
    // A host's folder has what it offers, and its turns in orders.
    [[nodiscard]] bool is_turn() const { return is_any({"turns"}); }
    // Programs use them with sessions of their own.
    [[nodiscard]] bool is_for_coordination() const {
        return is_any({"locks", "elections", "barriers", "queues", "shares", "progress"});
    }
    // Everybody may use them.
    [[nodiscard]] bool is_open() const {
        return !item.empty() && (is_service ? owner().empty() : is_for_coordination());
    }

private:
    [[nodiscard]] bool is_any(std::initializer_list<std::string_view> areas) const {
        return !is_service && std::find(areas.begin(), areas.end(), area) != areas.end();
    }
};

std::string_view take_name(std::string_view& path) {
    if (!path.empty()) path.remove_prefix(1);  // the slash
    const auto name = path.substr(0, path.find('/'));
    path.remove_prefix(name.size());
    return name;
}

bool is_within(std::string_view path, std::string_view top) {
    return path.starts_with(top) && (path.size() == top.size() || path[top.size()] == '/');
}

std::optional<Place> find_place(std::string_view path) {
    Place place;
    place.is_service = is_within(path, services_root);
    if (!place.is_service && !is_within(path, own_root)) return std::nullopt;
    path.remove_prefix(place.is_service ? services_root.size() : own_root.size());
    place.area = take_name(path);
    place.item = take_name(path);
    place.is_below = !path.empty();
    return place;
}

// With an ACL, one client could keep all others from a lock, or keep an instance for ever. An
// ephemeral znode cannot have children.
bool locks_out(const Place& place, const coord::ZnodeUse& use) {
    if (use.is_ephemeral && place.item.empty()) return true;
    const bool may_close = use.is_open || (place.is_service && use.is_ephemeral);
    return use.kind == Kind::administer || !may_close;
}

bool is_own(const Place& place, const std::string& node) {
    return place.owner() ==
           (place.is_named_like_instance() ? instance_name("", node) : escape_component(node));
}

bool has_agent(const CoreClient& client, const Place& place) {
    const auto host = place.owner().substr(place.is_service ? 1 : 0);  // without the @
    return client.hosts != nullptr && client.hosts->contains(host);
}

// Only servers give turns. A host may create its folder, and write it and the turns in it.
bool may_change_turn(const CoreClient& client, const Place& place, const coord::ZnodeUse& use) {
    if (client.is_server) return true;
    if (place.item != escape_component(client.node) || use.is_ephemeral) return false;
    return use.kind == Kind::write || (use.kind == Kind::create && !place.is_below);
}

Ruling judge_agent(const CoreClient& client, const Place& place, const coord::ZnodeUse& use) {
    if (use.kind == Kind::read) return {};
    if (locks_out(place, use)) return refused;
    const Ruling allowed{.guards_removal = use.kind == Kind::remove};
    if (place.is_open()) return allowed;
    if (!use.is_open) return refused;
    if (place.is_of_servers() && !client.is_server) return refused;
    if (place.is_turn()) return may_change_turn(client, place, use) ? allowed : refused;
    if (place.is_note()) {
        // Nobody may change what is written. Servers remove what is old.
        const bool may = use.kind == Kind::remove
                             ? client.is_server || is_own(place, client.node)
                             : use.kind == Kind::create && is_own(place, client.node);
        return may ? allowed : refused;
    }
    if (place.owner().empty() || is_own(place, client.node)) return allowed;
    // The permit of a reboot is persistent, and its host may never return. So the master ends it.
    if (place.area == "repairs" && !place.is_service && client.is_server &&
        use.kind != Kind::create)
        return {.guards_removal = allowed.guards_removal, .spares_ephemerals = true};
    // External nodes and their instances have no agent of their own, and are persistent.
    const bool is_external = place.is_service || place.area == "nodes";
    if (!is_external || use.is_ephemeral) return refused;
    if (use.kind != Kind::remove && has_agent(client, place)) return refused;
    return {.guards_removal = allowed.guards_removal, .spares_ephemerals = true};
}

// Everybody may create znodes in the areas where programs write, and change open ones.
bool may_use_openly(const Place& place, const coord::ZnodeUse& use) {
    if (place.is_open()) return !locks_out(place, use);
    if (!place.owner().empty()) return false;
    if (use.kind == Kind::write) return place.is_service_itself();
    return use.kind == Kind::remove || (use.kind == Kind::create && !locks_out(place, use));
}

bool may(const Rules& rules, const Place& place, const coord::ZnodeUse& use) {
    const bool reads = use.kind == Kind::read;
    if (place.is_service) {
        const auto access = reads ? Access::read : Access::own;
        if (place.area.empty()) return rules.has(Resource::service, access);
        const auto name = read_component(place.area).value_or("");
        if (!reads && fold_case(name) == servers_service) return false;
        return rules.find(Resource::service, name) >= access;
    }
    return reads ? rules.find(Resource::node, "") >= Access::read
                 : rules.find(Resource::session, "") >= Access::own;
}

Ruling judge_other(const Rules& rules, const Place& place, const coord::ZnodeUse& use) {
    if (rules.find(Resource::operations, "") >= Access::write) return {};
    if (!may(rules, place, use)) return refused;
    if (use.kind == Kind::read) return {.is_allowed = !place.is_secret()};
    const bool is_common = place.is_service || place.area.empty() || place.is_for_coordination();
    if (!is_common || !may_use_openly(place, use)) return refused;
    return {.guards_removal = use.kind == Kind::remove};
}

}  // namespace

Ruling judge(const CoreClient& client, const coord::ZnodeUse& use) {
    auto path = use.path;
    // A quota could block all writes.
    const bool is_quota = use.kind != Kind::read && is_within(path, quotas);
    if (is_quota) path.remove_prefix(quotas.size());
    const auto place = find_place(path);
    const bool operates =
        client.node.empty() && client.rules->find(Resource::operations, "") >= Access::write;
    if (use.kind == Kind::read_all) return {.is_allowed = operates || !client.node.empty()};
    // By setting an ACL at the top, one client could keep all others from creating znodes.
    const bool is_top = use.path == "/" || use.path == "/zookeeper" || use.path == quotas;
    if (!place) return {.is_allowed = use.kind != Kind::administer || !is_top || operates};
    if (!client.node.empty()) return is_quota ? refused : judge_agent(client, *place, use);
    if (is_quota) return {.is_allowed = operates};
    return judge_other(*client.rules, *place, use);
}

}  // namespace agent::rights
