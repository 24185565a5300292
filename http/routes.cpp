#include "http/routes.hpp"

#include "agent/cluster/rights/jwt.hpp"
#include "agent/discovery/following/server_requests.hpp"
#include "http/consul/acl.hpp"
#include "http/consul/acl_login.hpp"
#include "http/consul/agent.hpp"
#include "http/consul/agent_writes.hpp"
#include "http/consul/catalog.hpp"
#include "http/consul/deed.hpp"
#include "http/consul/event.hpp"
#include "http/consul/health.hpp"
#include "http/consul/kv.hpp"
#include "http/consul/members.hpp"
#include "http/consul/metrics.hpp"
#include "http/consul/operator.hpp"
#include "http/consul/query.hpp"
#include "http/consul/session.hpp"
#include "http/consul/status.hpp"
#include "http/consul/txn.hpp"
#include "http/needs.hpp"
#include "http/roster/clients.hpp"
#include "http/roster/cluster.hpp"
#include "http/roster/core_relay.hpp"
#include "http/roster/destinations.hpp"
#include "http/roster/drain.hpp"
#include "http/roster/envoy.hpp"
#include "http/roster/event_stream.hpp"
#include "http/roster/excerpt.hpp"
#include "http/roster/expected.hpp"
#include "http/roster/hosts.hpp"
#include "http/roster/journal.hpp"
#include "http/roster/openapi.hpp"
#include "http/roster/overview.hpp"
#include "http/roster/prometheus.hpp"
#include "http/roster/quarantine.hpp"
#include "http/roster/ready.hpp"
#include "http/roster/restarts.hpp"
#include "http/roster/sinks.hpp"
#include "http/roster/site_links.hpp"
#include "http/roster/sites.hpp"
#include "http/roster/splits.hpp"
#include "http/roster/to_server.hpp"

#include <algorithm>

namespace http {
namespace {

// What Roster's own routes take.
constexpr Inputs a_body{.has_body = true};
constexpr Inputs a_server{.values = "id address"};
constexpr Inputs a_relay{.values = "server"};
constexpr Inputs a_host{.values = "node"};
constexpr Inputs a_drained_target{.values = "node", .flags = "connections"};
constexpr Inputs a_drain{.values = "node reason until", .flags = "now if_safe"};
constexpr Inputs a_site{.values = "site"};
constexpr Inputs a_site_drain{.values = "site reason until", .flags = "if_safe"};
constexpr Inputs a_patience{.values = "within"};
constexpr Inputs some_rules{.values = "min to", .flags = "exclusive force", .lists = "service"};
constexpr Inputs a_restart{.values = "failed reason", .flags = "force renew", .lists = "after"};
constexpr Inputs a_probe{.flags = "synced"};
constexpr Inputs a_replacement{.flags = "replace"};
constexpr Inputs an_invitation{.values = "address hosts for", .flags = "server disposable"};
constexpr Inputs two_servers{.values = "old new", .flags = "repeated"};
constexpr Inputs a_join{.flags = "discard", .has_body = true};
constexpr Inputs a_subject{.values = "of", .flags = "sites"};
constexpr Inputs site_invitation{
    .values = "name", .flags = "no_wan wan", .lists = "address export"};
constexpr Inputs site_join{
    .values = "name", .flags = "no_wan wan", .lists = "export", .has_body = true};
constexpr Inputs a_count{.values = "count"};
constexpr Inputs some_services{.lists = "service"};
constexpr Inputs some_shares{.flags = "dns", .lists = "share"};
constexpr Inputs a_wait{.flags = "waits"};
constexpr Inputs some_counts{.lists = "with"};
constexpr Inputs journal_query{.values = "name service limit since from to index wait max_stale",
                               .flags = "consistent cached"};
constexpr Inputs overview_query{.values = "index wait max_stale", .flags = "consistent cached"};

// An endpoint that Consul has and this agent does not. With 404, clients would conclude that the
// session, query or event does not exist.
constexpr Route unserved(std::string_view pattern) {
    return {pattern,
            {needs::anybody, refuse_unserved},
            {needs::anybody, refuse_unserved},
            {needs::anybody, refuse_unserved}};
}

constexpr std::size_t login_bytes_max = 2 * agent::rights::jwt_bytes_max;
constexpr long passed_logins_max = 500;  // at a time

// Only servers may write tokens. The caller needs no right, and will use its token here next.
template <auto handler>
coord::Task<Response> with_server(AdminApi& api, const Request& request) {
    if (request.body.size() > login_bytes_max)
        co_return plain(413, "Request body too large: a JWT may have 32 KiB");
    if (!api.stores.server_requests.is_member() || !api.gate.has_tokens())
        co_return co_await handler(api, request);
    static const auto passed = std::make_shared<int>();  // Each one on its way has a copy.
    if (passed.use_count() > passed_logins_max)
        co_return plain(429, "Too many logins or logouts are waiting for a server");
    const auto place = passed;  // NOLINT(performance-unnecessary-copy-initialization)
    auto response = co_await pass_to_server(api, request);
    if (response.status == 200) co_await catch_up_with_tokens(api);
    co_return response;
}

constexpr Route table[] = {
    {.pattern = "/", .get = {needs::anybody, get_root}},
    {.pattern = "/metrics", .get = {needs::anybody, get_metrics}},

    {.pattern = "/v1/acl/",
     .get = {needs::anybody, refuse_acl},
     .put = {needs::anybody, refuse_acl},
     .remove = {needs::anybody, refuse_acl}},
    {.pattern = "/v1/acl/auth-method", .put = {needs::write_acl, with_parts<put_acl_method>}},
    {.pattern = "/v1/acl/auth-method/",
     .get = {needs::read_acl, with_parts<get_acl_method>},
     .put = {needs::write_acl, with_parts<put_acl_method>},
     .remove = {needs::write_acl, with_parts<delete_acl_method>}},
    {.pattern = "/v1/acl/auth-methods", .get = {needs::read_acl, with_parts<get_acl_methods>}},
    {.pattern = "/v1/acl/binding-rule", .put = {needs::write_acl, with_parts<put_acl_rule>}},
    {.pattern = "/v1/acl/binding-rule/",
     .get = {needs::read_acl, with_parts<get_acl_rule>},
     .put = {needs::write_acl, with_parts<put_acl_rule>},
     .remove = {needs::write_acl, with_parts<delete_acl_rule>}},
    {.pattern = "/v1/acl/binding-rules", .get = {needs::read_acl, with_parts<get_acl_rules>}},
    {.pattern = "/v1/acl/bootstrap", .put = {needs::write_acl, with_parts<put_acl_bootstrap>}},
    {.pattern = "/v1/acl/login", .put = {needs::anybody, with_parts<with_server<put_acl_login>>}},
    {.pattern = "/v1/acl/logout", .put = {needs::anybody, with_parts<with_server<put_acl_logout>>}},
    {.pattern = "/v1/acl/policies", .get = {needs::read_acl, with_parts<get_acl_policies>}},
    {.pattern = "/v1/acl/policy", .put = {needs::write_acl, with_parts<put_acl_policy>}},
    {.pattern = "/v1/acl/policy/",
     .get = {needs::read_acl, with_parts<get_acl_policy>},
     .put = {needs::write_acl, with_parts<put_acl_policy>},
     .remove = {needs::write_acl, with_parts<delete_acl_policy>}},
    {.pattern = "/v1/acl/policy/name/",
     .get = {needs::read_acl, with_parts<get_acl_policy_by_name>}},
    {.pattern = "/v1/acl/replication", .get = {needs::anybody, get_acl_replication}},
    {.pattern = "/v1/acl/role", .put = {needs::write_acl, with_parts<put_acl_role>}},
    {.pattern = "/v1/acl/role/",
     .get = {needs::read_acl, with_parts<get_acl_role>},
     .put = {needs::write_acl, with_parts<put_acl_role>},
     .remove = {needs::write_acl, with_parts<delete_acl_role>}},
    {.pattern = "/v1/acl/role/name/", .get = {needs::read_acl, with_parts<get_acl_role_by_name>}},
    {.pattern = "/v1/acl/roles", .get = {needs::read_acl, with_parts<get_acl_roles>}},
    {.pattern = "/v1/acl/token", .put = {needs::write_acl, with_parts<put_acl_token>}},
    {.pattern = "/v1/acl/token/",
     .get = {needs::read_acl, with_parts<get_acl_token>},
     .put = {needs::write_acl, with_parts<put_acl_token>},
     .remove = {needs::write_acl, with_parts<delete_acl_token>}},
    {.pattern = "/v1/acl/token/self", .get = {needs::anybody, with_parts<get_acl_token_self>}},
    {.pattern = "/v1/acl/tokens", .get = {needs::read_acl, with_parts<get_acl_tokens>}},

    {.pattern = "/v1/agent/check/deregister/",
     .put = {needs::change_service, put_check_deregister}},
    {.pattern = "/v1/agent/check/fail/", .put = {needs::change_service, put_check_fail}},
    {.pattern = "/v1/agent/check/pass/", .put = {needs::change_service, put_check_pass}},
    {.pattern = "/v1/agent/check/register", .put = {needs::change_service, put_check_register}},
    {.pattern = "/v1/agent/check/update/", .put = {needs::change_service, put_check_update}},
    {.pattern = "/v1/agent/check/warn/", .put = {needs::change_service, put_check_warn}},
    {.pattern = "/v1/agent/checks", .get = {needs::list_services, get_local_checks}},
    {.pattern = "/v1/agent/force-leave/", .put = {needs::operate, with_parts<put_force_leave>}},
    {.pattern = "/v1/agent/health/service/id/", .get = {needs::list_services, get_health_by_id}},
    {.pattern = "/v1/agent/health/service/name/", .get = {needs::read_service, get_health_by_name}},
    {.pattern = "/v1/agent/leave", .put = {needs::change_agent, put_leave}},
    {.pattern = "/v1/agent/maintenance", .put = {needs::change_host, put_node_maintenance}},
    {.pattern = "/v1/agent/members", .get = {needs::list_nodes, get_members, Sight::everything}},
    {.pattern = "/v1/agent/metrics", .get = {needs::read_agent, get_agent_metrics}},
    {.pattern = "/v1/agent/reload", .put = {needs::change_agent, put_reload}},
    {.pattern = "/v1/agent/self", .get = {needs::read_agent, get_self}},
    {.pattern = "/v1/agent/service/", .get = {needs::list_services, get_local_service}},
    {.pattern = "/v1/agent/service/deregister/",
     .put = {needs::change_service, put_service_deregister}},
    {.pattern = "/v1/agent/service/maintenance/",
     .put = {needs::change_service, put_service_maintenance}},
    {.pattern = "/v1/agent/service/register", .put = {needs::change_service, put_service_register}},
    {.pattern = "/v1/agent/services", .get = {needs::list_services, get_local_services}},
    {.pattern = "/v1/agent/version", .get = {needs::anybody, get_version}},

    {.pattern = "/v1/catalog/connect/", .get = {needs::read_service, get_mesh_services}},
    {.pattern = "/v1/catalog/datacenters", .get = {needs::anybody, get_datacenters}},
    {.pattern = "/v1/catalog/deregister", .put = {needs::change_nodes, put_catalog_deregister}},
    {.pattern = "/v1/catalog/gateway-services/", .get = {needs::read_service, get_mesh_services}},
    {.pattern = "/v1/catalog/node-services/",
     .get = {needs::read_node, get_node_services, Sight::host}},
    {.pattern = "/v1/catalog/node/", .get = {needs::read_node, get_node, Sight::host}},
    {.pattern = "/v1/catalog/nodes", .get = {needs::list_nodes, get_nodes, Sight::everything}},
    {.pattern = "/v1/catalog/register", .put = {needs::change_nodes, put_catalog_register}},
    {.pattern = "/v1/catalog/service/",
     .get = {needs::read_service, get_catalog_service, Sight::service}},
    {.pattern = "/v1/catalog/services",
     .get = {needs::list_services, get_services, Sight::everything}},

    {.pattern = "/v1/event/fire/", .put = {needs::fire_event, put_event}},
    {.pattern = "/v1/event/list", .get = {needs::list_events, get_events}},

    {.pattern = "/v1/health/checks/",
     .get = {needs::read_service, get_health_checks, Sight::service}},
    {.pattern = "/v1/health/connect/", .get = {needs::read_service, get_mesh_services}},
    {.pattern = "/v1/health/ingress/", .get = {needs::read_service, get_mesh_services}},
    {.pattern = "/v1/health/node/", .get = {needs::read_node, get_health_node, Sight::host}},
    {.pattern = "/v1/health/service/",
     .get = {needs::read_service, get_health_service, Sight::service}},
    {.pattern = "/v1/health/state/",
     .get = {needs::list_services, get_health_state, Sight::everything}},

    {.pattern = "/v1/kv/",
     .get = {needs::read_key, get_kv},
     .put = {needs::write_key, put_kv},
     .remove = {needs::write_key, delete_kv}},

    {.pattern = "/v1/operator/autopilot/health",
     .get = {needs::read_core, with_parts<get_autopilot_health>}},
    {.pattern = "/v1/operator/raft/configuration",
     .get = {needs::read_core, with_parts<get_raft_configuration>}},
    {.pattern = "/v1/operator/raft/demote",
     .put = {needs::operate, with_parts<put_raft_demote>, a_server}},
    {.pattern = "/v1/operator/raft/peer",
     .put = {needs::operate, with_parts<put_raft_peer>},
     .remove = {needs::operate, with_parts<delete_raft_peer>}},
    {.pattern = "/v1/operator/raft/promote",
     .put = {needs::operate, with_parts<put_raft_promote>, a_server}},

    {.pattern = "/v1/query",
     .get = {needs::list_queries, get_queries},
     .put = {needs::change_queries, put_query_create}},
    {.pattern = "/v1/query/",
     .get = {needs::list_queries, get_query},
     .put = {needs::change_queries, put_query},
     .remove = {needs::change_queries, delete_query}},

    {.pattern = "/v1/roster/answers/", .put = {needs::read_hosts, with_parts<put_answer>, a_body}},
    {.pattern = "/v1/roster/clients/",
     .get = {needs::read_service, with_parts<get_clients>, Sight::everything}},
    {.pattern = "/v1/roster/cluster", .get = {needs::read_agent, with_parts<get_cluster>}},
    {.pattern = "/v1/roster/cluster/authority",
     .put = {needs::operate, with_parts<put_cluster_authority>, a_replacement}},
    {.pattern = "/v1/roster/cluster/host/",
     .remove = {needs::operate, with_parts<delete_cluster_host>}},
    {.pattern = "/v1/roster/cluster/invitations",
     .get = {needs::operate, with_parts<get_cluster_invitations>}},
    {.pattern = "/v1/roster/cluster/invitations/",
     .remove = {needs::operate, with_parts<delete_cluster_invitation>}},
    {.pattern = "/v1/roster/cluster/invite",
     .put = {needs::operate, with_parts<put_cluster_invite>, an_invitation}},
    {.pattern = "/v1/roster/cluster/join",
     .put = {needs::operate, with_parts<put_cluster_join>, a_join}},
    {.pattern = "/v1/roster/core", .get = {needs::read_agent, get_core}},
    {.pattern = "/v1/roster/core/relay", .get = {needs::use_sessions, get_core_relay, a_relay}},

    {.pattern = "/v1/roster/destinations/", .get = {needs::read_service, get_destinations}},
    {.pattern = "/v1/roster/drain",
     .get = {needs::read_services, with_parts<get_drain>, a_drained_target},
     .put = {needs::change_service, put_drain, a_drain},
     .remove = {needs::change_service, delete_drain, a_host}},
    {.pattern = "/v1/roster/drain/",
     .get = {needs::read_services, with_parts<get_drain>, a_drained_target},
     .put = {needs::change_service, put_drain, a_drain},
     .remove = {needs::change_service, delete_drain, a_host}},

    {.pattern = "/v1/roster/events",
     .get = {needs::list_services, get_event_stream, Sight::stream}},
    {.pattern = "/v1/roster/excerpt", .get = {needs::read_services, get_excerpt, a_subject}},
    {.pattern = "/v1/roster/expected",
     .get = {needs::show_expected, get_expected, Sight::everything}},
    {.pattern = "/v1/roster/expected/",
     .get = {needs::read_expected, get_expected, Sight::everything},
     .put = {needs::read_expected, with_parts<put_expected>, a_count},
     .remove = {needs::read_expected, with_parts<delete_expected>}},

    {.pattern = "/v1/roster/failover",
     .put = {needs::operate, with_parts<put_failover>, some_rules},
     .remove = {needs::operate, with_parts<delete_failover>, some_services}},
    {.pattern = "/v1/roster/failover/", .get = {needs::read_service, get_failover, Sight::service}},

    {.pattern = "/v1/roster/hosts",
     .get = {needs::show_nodes, with_parts<get_hosts>, Sight::everything}},
    {.pattern = "/v1/roster/hosts/", .get = {needs::read_host, with_parts<get_hosts>, Sight::host}},

    {.pattern = "/v1/roster/journal",
     .get = {needs::list_changes, with_parts<get_journal>, journal_query, Sight::everything}},

    {.pattern = "/v1/roster/master", .get = {needs::read_agent, get_master}},

    {.pattern = "/v1/roster/openapi", .get = {needs::anybody, get_openapi}},

    {.pattern = "/v1/roster/overview",
     .get = {needs::list_services, with_parts<get_overview>, overview_query, Sight::overview}},

    {.pattern = "/v1/roster/prometheus",
     .get = {needs::show_services, get_prometheus_targets, some_services, Sight::everything}},

    {.pattern = "/v1/roster/quarantine", .get = {needs::read_agent, with_parts<get_quarantine>}},
    {.pattern = "/v1/roster/quarantine/restore/",
     .put = {needs::operate, with_parts<put_quarantine_restore>}},

    {.pattern = "/v1/roster/questions",
     .put = {needs::read_hosts, with_parts<put_question>, a_body}},

    {.pattern = "/v1/roster/ready", .get = {needs::anybody, with_parts<get_ready>, a_probe}},

    {.pattern = "/v1/roster/servers/finish-upgrade",
     .put = {needs::operate, with_parts<put_finish_upgrade>}},
    {.pattern = "/v1/roster/servers/replace",
     .put = {needs::operate, with_parts<put_server_replacement>, two_servers}},
    {.pattern = "/v1/roster/services",
     .get = {needs::show_services, get_service_sums, Sight::everything}},

    {.pattern = "/v1/roster/restarts/",
     .put = {needs::change_service, put_restart, a_restart},
     .remove = {needs::change_service, delete_restart}},

    {.pattern = "/v1/roster/sinks", .get = {needs::read_agent, with_parts<get_sinks>}},
    {.pattern = "/v1/roster/sinks/render/",
     .get = {needs::operate, with_parts<get_sink_rendering>, some_counts}},

    {.pattern = "/v1/roster/site-confirmation",
     .put = {needs::read_services, with_parts<put_site_confirmation>, a_patience}},
    {.pattern = "/v1/roster/site-drain",
     .put = {needs::operate, with_parts<put_site_drain>, a_site_drain},
     .remove = {needs::operate, with_parts<delete_site_drain>, a_site}},
    {.pattern = "/v1/roster/sites", .get = {needs::show_services, get_sites, Sight::overview}},
    {.pattern = "/v1/roster/sites/invite",
     .put = {needs::operate, with_parts<put_site_invite>, site_invitation}},
    {.pattern = "/v1/roster/sites/join",
     .put = {needs::operate, with_parts<put_site_join>, site_join}},
    {.pattern = "/v1/roster/sites/link/", .remove = {needs::operate, with_parts<delete_site_link>}},

    {.pattern = "/v1/roster/splits", .get = {needs::show_expected, get_splits, Sight::everything}},
    {.pattern = "/v1/roster/splits/",
     .get = {needs::read_expected, with_parts<get_split>, a_wait, Sight::everything},
     .put = {needs::read_expected, with_parts<put_split>, some_shares},
     .remove = {needs::read_expected, with_parts<delete_split>}},

    {.pattern = "/v1/session/create", .put = {needs::change_sessions, put_session_create}},
    {.pattern = "/v1/session/destroy/", .put = {needs::change_sessions, put_session_destroy}},
    {.pattern = "/v1/session/info/", .get = {needs::list_sessions, get_session}},
    {.pattern = "/v1/session/list", .get = {needs::list_sessions, get_sessions}},
    {.pattern = "/v1/session/node/", .get = {needs::list_sessions, get_sessions_of_node}},
    {.pattern = "/v1/session/renew/", .put = {needs::change_sessions, put_session_renew}},

    {.pattern = "/v1/snapshot",
     .get = {needs::read_all, with_parts<get_snapshot>},
     .put = {needs::anybody, refuse_restore}},

    {.pattern = "/v1/status/leader", .get = {needs::anybody, get_leader}},
    {.pattern = "/v1/status/peers", .get = {needs::anybody, get_peers}},

    {.pattern = "/v1/txn", .put = {needs::find_keys, put_txn}},

    {.pattern = "/v3/discovery:endpoints",
     .put = {needs::read_services, with_parts<post_envoy_endpoints>}},

    {.pattern = "/v1/agent/connect/ca/roots", .get = {needs::anybody, refuse_mesh}},
    {.pattern = "/v1/connect/ca/roots", .get = {needs::anybody, refuse_mesh}},
    unserved("/v1/agent/connect/"),
    unserved("/v1/agent/host"),
    unserved("/v1/agent/join/"),
    unserved("/v1/agent/metrics/stream"),
    unserved("/v1/agent/monitor"),
    unserved("/v1/agent/token/"),
    unserved("/v1/config"),
    unserved("/v1/config/"),
    unserved("/v1/connect/"),
    unserved("/v1/coordinate/"),
    unserved("/v1/discovery-chain/"),
    unserved("/v1/exported-services"),
    unserved("/v1/internal/"),
    unserved("/v1/operator/autopilot/"),
    unserved("/v1/operator/keyring"),
    unserved("/v1/operator/raft/transfer-leader"),
    unserved("/v1/operator/usage"),
    unserved("/v1/operator/utilization"),
    unserved("/v1/peering/"),
    unserved("/v1/peerings"),
};

// Bodies and files can give a service, check or key any name. Paths must then reach it, to read or
// remove it.
bool takes_any_name(const Request& request) {
    const auto& path = request.target.path;
    if (path.starts_with("/v1/kv/"))
        return request.has("release") || (request.method != "PUT" && request.method != "POST");
    constexpr std::array<std::string_view, 10> prefixes{"/v1/agent/",
                                                        "/v1/catalog/",
                                                        "/v1/health/",
                                                        "/v1/roster/clients/",
                                                        "/v1/roster/destinations/",
                                                        "/v1/roster/drain/",
                                                        "/v1/roster/expected/",
                                                        "/v1/roster/hosts/",
                                                        "/v1/roster/quarantine/",
                                                        "/v1/roster/restarts/"};
    return std::any_of(
        prefixes.begin(), prefixes.end(), [&](auto prefix) { return path.starts_with(prefix); });
}

// As in Consul, the agent's own routes ignore the datacenter.
bool has_datacenter(std::string_view pattern) {
    return pattern.starts_with("/v1/") && !pattern.starts_with("/v1/agent/") &&
           pattern != "/v1/catalog/datacenters";
}

// A link carries only instances.
bool has_other_sites(std::string_view pattern, const Request& request) {
    if (request.method != "GET" && request.method != "HEAD") return false;
    if (pattern == "/v1/query/") return request.parameter.ends_with("/execute");
    constexpr auto patterns = std::to_array<std::string_view>({"/v1/catalog/connect/",
                                                               "/v1/catalog/gateway-services/",
                                                               "/v1/catalog/service/",
                                                               "/v1/catalog/services",
                                                               "/v1/health/checks/",
                                                               "/v1/health/connect/",
                                                               "/v1/health/ingress/",
                                                               "/v1/health/service/",
                                                               "/v1/health/state/",
                                                               "/v1/roster/prometheus"});
    return std::ranges::count(patterns, pattern) > 0;
}

bool is_own_route(std::string_view pattern) { return pattern.starts_with("/v1/roster/"); }

}  // namespace

std::vector<Route> routes(std::span<const Route> of_modules) {
    std::vector<Route> all(std::begin(table), std::end(table));
    for (const auto& route : of_modules) {
        std::erase_if(all, [&route](const Route& own) { return own.pattern == route.pattern; });
        all.push_back(route);
    }
    return all;
}

PathRules path_rules() {
    return {takes_any_name, has_datacenter, is_own_route, tell_journal, has_other_sites};
}

}  // namespace http
