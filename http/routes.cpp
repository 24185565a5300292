#include "http/routes.hpp"

#include "http/consul/acl.hpp"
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
#include "http/page/hosts.hpp"
#include "http/page/instances.hpp"
#include "http/page/keys.hpp"
#include "http/page/pulse.hpp"
#include "http/page/services.hpp"
#include "http/page/site.hpp"
#include "http/roster/cluster.hpp"
#include "http/roster/coordination.hpp"
#include "http/roster/core_relay.hpp"
#include "http/roster/drain.hpp"
#include "http/roster/envoy.hpp"
#include "http/roster/event_stream.hpp"
#include "http/roster/excerpt.hpp"
#include "http/roster/expected.hpp"
#include "http/roster/files.hpp"
#include "http/roster/hosts.hpp"
#include "http/roster/jobs.hpp"
#include "http/roster/journal.hpp"
#include "http/roster/openapi.hpp"
#include "http/roster/overview.hpp"
#include "http/roster/progress.hpp"
#include "http/roster/prometheus.hpp"
#include "http/roster/quarantine.hpp"
#include "http/roster/ready.hpp"
#include "http/roster/restarts.hpp"
#include "http/roster/shares.hpp"
#include "http/roster/sinks.hpp"
#include "http/roster/site_links.hpp"
#include "http/roster/sites.hpp"

#include <algorithm>

namespace http {
namespace {

using agent::rights::Access;
using agent::rights::Resource;
using Which = Need::Which;

// What else a list shows: see Need::also.
constexpr Resource with_hosts[] = {Resource::node};
constexpr Resource with_services[] = {Resource::service};
constexpr Resource with_keys[] = {Resource::key};
constexpr Resource in_jobs[] = {Resource::files, Resource::session, Resource::node};
constexpr Resource in_journal[] = {Resource::node,
                                   Resource::key,
                                   Resource::session,
                                   Resource::command,
                                   Resource::files,
                                   Resource::operations};

// The rights that callers need. `list_…`: the handler omits or refuses items that the request's
// token cannot read. `show_…`: a token that can read none is refused, where Consul's routes would
// answer with an empty list.
// `change_service`: the handler looks up the service's owner. To cancel a job, the handler
// asks for the right that placed it. To expect a service, it asks for the right to register it.
constexpr Need anybody{Resource::agent, Access::deny};
constexpr Need read_agent{Resource::agent, Access::read, Which::here};
constexpr Need change_agent{Resource::agent, Access::write, Which::here};
constexpr Need read_core{Resource::operations, Access::read};
constexpr Need list_nodes{Resource::node, Access::read, Which::listed};
constexpr Need read_hosts{Resource::node, Access::read};
constexpr Need read_node{Resource::node, Access::read, Which::named, with_services};
constexpr Need read_host{Resource::node, Access::read, Which::named};
constexpr Need show_nodes{Resource::node, Access::read, Which::some};
constexpr Need change_host{Resource::node, Access::write, Which::here};
constexpr Need change_nodes{Resource::node, Access::write, Which::found};
constexpr Need list_services{Resource::service, Access::read, Which::listed, with_hosts};
constexpr Need show_services{Resource::service, Access::read, Which::some, with_hosts};
constexpr Need list_changes{Resource::service, Access::read, Which::listed, in_journal};
constexpr Need read_services{Resource::service, Access::read};
constexpr Need read_service{Resource::service, Access::read, Which::named, with_hosts};
constexpr Need change_service{Resource::service, Access::own, Which::found};
constexpr Need show_expected{Resource::service, Access::read, Which::some};
constexpr Need read_expected{Resource::service, Access::read, Which::named};
constexpr Need show_keys{Resource::key, Access::read, Which::some};
constexpr Need read_key{Resource::key, Access::read, Which::named};
constexpr Need write_key{Resource::key, Access::write, Which::named};
constexpr Need read_acl{Resource::acl, Access::read};
constexpr Need write_acl{Resource::acl, Access::write};
constexpr Need find_keys{Resource::key, Access::read, Which::found};
constexpr Need read_sessions{Resource::session, Access::read};
constexpr Need read_locks{Resource::session, Access::read, Which::all, with_keys};
constexpr Need list_sessions{Resource::session, Access::read, Which::listed};
constexpr Need change_sessions{Resource::session, Access::own, Which::found};
constexpr Need list_events{Resource::event, Access::read, Which::listed};
constexpr Need fire_event{Resource::event, Access::write, Which::named};
constexpr Need list_queries{Resource::query, Access::read, Which::listed};
constexpr Need change_queries{Resource::query, Access::write, Which::found};
constexpr Need use_sessions{Resource::session, Access::own};
constexpr Need show_sets{Resource::files, Access::read, Which::some};
constexpr Need read_set{Resource::files, Access::read, Which::named, with_hosts};
constexpr Need push_set{Resource::files, Access::write, Which::named};
constexpr Need list_jobs{Resource::command, Access::read, Which::listed, in_jobs};
constexpr Need show_commands{Resource::command, Access::read, Which::some, with_hosts};
constexpr Need run_command{Resource::command, Access::write, Which::named};
constexpr Need read_all{Resource::acl, Access::write};  // includes secrets
constexpr Need operate{Resource::operations, Access::write};

// What Roster's own routes take.
constexpr Inputs a_body{.has_body = true};
constexpr Inputs an_entry{.has_body = true, .is_body_opaque = true};
constexpr Inputs waiting{.values = "index wait max_stale", .flags = "consistent cached"};
constexpr Inputs a_server{.values = "id address"};
constexpr Inputs a_relay{.values = "server"};
constexpr Inputs a_host{.values = "node"};
constexpr Inputs a_drain{.values = "node reason until", .flags = "now if_safe"};
constexpr Inputs a_site{.values = "site"};
constexpr Inputs a_site_drain{.values = "site reason until"};
constexpr Inputs a_patience{.values = "within"};
constexpr Inputs some_rules{.values = "min to", .lists = "service"};
constexpr Inputs a_restart{.values = "failed reason", .flags = "force renew", .lists = "after"};
constexpr Inputs a_probe{.flags = "synced"};
constexpr Inputs a_replacement{.flags = "replace"};
constexpr Inputs an_invitation{.values = "address hosts for", .flags = "server"};
constexpr Inputs a_join{.flags = "discard", .has_body = true};
constexpr Inputs a_subject{.values = "of", .flags = "sites"};
constexpr Inputs site_invitation{
    .values = "name", .flags = "no_wan wan", .lists = "address export"};
constexpr Inputs site_join{
    .values = "name", .flags = "no_wan wan", .lists = "export", .has_body = true};
constexpr Inputs a_version{.values = "version"};
constexpr Inputs a_count{.values = "count"};
constexpr Inputs some_services{.lists = "service"};
constexpr Inputs some_counts{.lists = "with"};
constexpr Inputs job_query{.values = "index wait max_stale", .flags = "changes consistent cached"};
constexpr Inputs journal_query{.values = "name service limit since from to index wait max_stale",
                               .flags = "consistent cached"};
constexpr Inputs overview_query{.values = "index wait max_stale", .flags = "consistent cached"};
constexpr Inputs page_query{.values = "q trouble offset from host id key prefix",
                            .lists = "service"};
constexpr Inputs changes_query{.values = "name service since"};

// An endpoint that Consul has and this agent does not. With 404, clients would conclude that the
// session, query or event does not exist.
constexpr Route unserved(std::string_view pattern) {
    return {pattern,
            {anybody, refuse_unserved},
            {anybody, refuse_unserved},
            {anybody, refuse_unserved}};
}

// Calls a handler that needs more than Api. The type of its first parameter selects the parts.
template <auto handler>
coord::Task<Response> with_parts(Api& api, const Request& request) {
    // NOLINTNEXTLINE(*-static-cast-downcast): the Router of this table is given a RouteApi
    return handler(static_cast<RouteApi&>(api).groups, request);
}

constexpr Route table[] = {
    {.pattern = "/", .get = {anybody, page::get_entrance}},
    {.pattern = "/metrics", .get = {anybody, get_metrics}},
    {.pattern = "/ui", .get = {anybody, page::get_file}},
    {.pattern = "/ui/", .get = {anybody, page::get_file}},

    {.pattern = "/v1/acl/",
     .get = {anybody, refuse_acl},
     .put = {anybody, refuse_acl},
     .remove = {anybody, refuse_acl}},
    {.pattern = "/v1/acl/auth-methods", .get = {read_acl, get_acl_nothing}},
    {.pattern = "/v1/acl/binding-rules", .get = {read_acl, get_acl_nothing}},
    {.pattern = "/v1/acl/bootstrap", .put = {write_acl, with_parts<put_acl_bootstrap>}},
    {.pattern = "/v1/acl/policies", .get = {read_acl, with_parts<get_acl_policies>}},
    {.pattern = "/v1/acl/policy", .put = {write_acl, with_parts<put_acl_policy>}},
    {.pattern = "/v1/acl/policy/",
     .get = {read_acl, with_parts<get_acl_policy>},
     .put = {write_acl, with_parts<put_acl_policy>},
     .remove = {write_acl, with_parts<delete_acl_policy>}},
    {.pattern = "/v1/acl/policy/name/", .get = {read_acl, with_parts<get_acl_policy_by_name>}},
    {.pattern = "/v1/acl/replication", .get = {anybody, get_acl_replication}},
    {.pattern = "/v1/acl/role", .put = {write_acl, with_parts<put_acl_role>}},
    {.pattern = "/v1/acl/role/",
     .get = {read_acl, with_parts<get_acl_role>},
     .put = {write_acl, with_parts<put_acl_role>},
     .remove = {write_acl, with_parts<delete_acl_role>}},
    {.pattern = "/v1/acl/role/name/", .get = {read_acl, with_parts<get_acl_role_by_name>}},
    {.pattern = "/v1/acl/roles", .get = {read_acl, with_parts<get_acl_roles>}},
    {.pattern = "/v1/acl/token", .put = {write_acl, with_parts<put_acl_token>}},
    {.pattern = "/v1/acl/token/",
     .get = {read_acl, with_parts<get_acl_token>},
     .put = {write_acl, with_parts<put_acl_token>},
     .remove = {write_acl, with_parts<delete_acl_token>}},
    {.pattern = "/v1/acl/token/self", .get = {anybody, with_parts<get_acl_token_self>}},
    {.pattern = "/v1/acl/tokens", .get = {read_acl, with_parts<get_acl_tokens>}},

    {.pattern = "/v1/agent/check/deregister/", .put = {change_service, put_check_deregister}},
    {.pattern = "/v1/agent/check/fail/", .put = {change_service, put_check_fail}},
    {.pattern = "/v1/agent/check/pass/", .put = {change_service, put_check_pass}},
    {.pattern = "/v1/agent/check/register", .put = {change_service, put_check_register}},
    {.pattern = "/v1/agent/check/update/", .put = {change_service, put_check_update}},
    {.pattern = "/v1/agent/check/warn/", .put = {change_service, put_check_warn}},
    {.pattern = "/v1/agent/checks", .get = {list_services, get_local_checks}},
    {.pattern = "/v1/agent/force-leave/", .put = {operate, with_parts<put_force_leave>}},
    {.pattern = "/v1/agent/health/service/id/", .get = {list_services, get_health_by_id}},
    {.pattern = "/v1/agent/health/service/name/", .get = {read_service, get_health_by_name}},
    {.pattern = "/v1/agent/leave", .put = {change_agent, put_leave}},
    {.pattern = "/v1/agent/maintenance", .put = {change_host, put_node_maintenance}},
    {.pattern = "/v1/agent/members", .get = {list_nodes, get_members, Sight::everything}},
    {.pattern = "/v1/agent/metrics", .get = {read_agent, get_agent_metrics}},
    {.pattern = "/v1/agent/reload", .put = {change_agent, put_reload}},
    {.pattern = "/v1/agent/self", .get = {read_agent, get_self}},
    {.pattern = "/v1/agent/service/", .get = {list_services, get_local_service}},
    {.pattern = "/v1/agent/service/deregister/", .put = {change_service, put_service_deregister}},
    {.pattern = "/v1/agent/service/maintenance/", .put = {change_service, put_service_maintenance}},
    {.pattern = "/v1/agent/service/register", .put = {change_service, put_service_register}},
    {.pattern = "/v1/agent/services", .get = {list_services, get_local_services}},
    {.pattern = "/v1/agent/version", .get = {anybody, get_version}},

    {.pattern = "/v1/catalog/connect/", .get = {read_service, get_mesh_services}},
    {.pattern = "/v1/catalog/datacenters", .get = {anybody, get_datacenters}},
    {.pattern = "/v1/catalog/deregister", .put = {change_nodes, put_catalog_deregister}},
    {.pattern = "/v1/catalog/gateway-services/", .get = {read_service, get_mesh_services}},
    {.pattern = "/v1/catalog/node-services/", .get = {read_node, get_node_services, Sight::host}},
    {.pattern = "/v1/catalog/node/", .get = {read_node, get_node, Sight::host}},
    {.pattern = "/v1/catalog/nodes", .get = {list_nodes, get_nodes, Sight::everything}},
    {.pattern = "/v1/catalog/register", .put = {change_nodes, put_catalog_register}},
    {.pattern = "/v1/catalog/service/", .get = {read_service, get_catalog_service, Sight::service}},
    {.pattern = "/v1/catalog/services", .get = {list_services, get_services, Sight::everything}},

    {.pattern = "/v1/event/fire/", .put = {fire_event, put_event}},
    {.pattern = "/v1/event/list", .get = {list_events, get_events}},

    {.pattern = "/v1/health/checks/", .get = {read_service, get_health_checks, Sight::service}},
    {.pattern = "/v1/health/connect/", .get = {read_service, get_mesh_services}},
    {.pattern = "/v1/health/ingress/", .get = {read_service, get_mesh_services}},
    {.pattern = "/v1/health/node/", .get = {read_node, get_health_node, Sight::host}},
    {.pattern = "/v1/health/service/", .get = {read_service, get_health_service, Sight::service}},
    {.pattern = "/v1/health/state/", .get = {list_services, get_health_state, Sight::everything}},

    {.pattern = "/v1/kv/",
     .get = {read_key, get_kv},
     .put = {write_key, put_kv},
     .remove = {write_key, delete_kv}},

    {.pattern = "/v1/operator/raft/configuration",
     .get = {read_core, with_parts<get_raft_configuration>}},
    {.pattern = "/v1/operator/raft/demote",
     .put = {operate, with_parts<put_raft_demote>, a_server}},
    {.pattern = "/v1/operator/raft/peer",
     .put = {operate, with_parts<put_raft_peer>},
     .remove = {operate, with_parts<delete_raft_peer>}},
    {.pattern = "/v1/operator/raft/promote",
     .put = {operate, with_parts<put_raft_promote>, a_server}},

    {.pattern = "/v1/query",
     .get = {list_queries, get_queries},
     .put = {change_queries, put_query_create}},
    {.pattern = "/v1/query/",
     .get = {list_queries, get_query},
     .put = {change_queries, put_query},
     .remove = {change_queries, delete_query}},

    {.pattern = "/v1/roster/answers/", .put = {read_hosts, with_parts<put_answer>, a_body}},
    {.pattern = "/v1/roster/clients/",
     .get = {read_service, with_parts<get_clients>, Sight::everything}},
    {.pattern = "/v1/roster/cluster", .get = {read_agent, with_parts<get_cluster>}},
    {.pattern = "/v1/roster/cluster/authority",
     .put = {operate, with_parts<put_cluster_authority>, a_replacement}},
    {.pattern = "/v1/roster/cluster/host/", .remove = {operate, with_parts<delete_cluster_host>}},
    {.pattern = "/v1/roster/cluster/invitations",
     .get = {operate, with_parts<get_cluster_invitations>}},
    {.pattern = "/v1/roster/cluster/invitations/",
     .remove = {operate, with_parts<delete_cluster_invitation>}},
    {.pattern = "/v1/roster/cluster/invite",
     .put = {operate, with_parts<put_cluster_invite>, an_invitation}},
    {.pattern = "/v1/roster/cluster/join", .put = {operate, with_parts<put_cluster_join>, a_join}},
    {.pattern = "/v1/roster/commands", .get = {show_commands, with_parts<get_commands>, waiting}},
    {.pattern = "/v1/roster/commands/", .put = {run_command, with_parts<put_command>, a_body}},
    {.pattern = "/v1/roster/core", .get = {read_agent, get_core}},
    {.pattern = "/v1/roster/core/relay", .get = {use_sessions, get_core_relay, a_relay}},

    {.pattern = "/v1/roster/drain",
     .get = {read_services, with_parts<get_drain>, a_host},
     .put = {change_service, put_drain, a_drain},
     .remove = {change_service, delete_drain, a_host}},
    {.pattern = "/v1/roster/drain/",
     .get = {read_services, with_parts<get_drain>, a_host},
     .put = {change_service, put_drain, a_drain},
     .remove = {change_service, delete_drain, a_host}},

    {.pattern = "/v1/roster/events", .get = {list_services, get_event_stream, Sight::stream}},
    {.pattern = "/v1/roster/excerpt", .get = {read_services, get_excerpt, a_subject}},
    {.pattern = "/v1/roster/expected", .get = {show_expected, get_expected, Sight::everything}},
    {.pattern = "/v1/roster/expected/",
     .get = {read_expected, get_expected, Sight::everything},
     .put = {read_expected, with_parts<put_expected>, a_count},
     .remove = {read_expected, with_parts<delete_expected>}},

    {.pattern = "/v1/roster/failover",
     .put = {operate, with_parts<put_failover>, some_rules},
     .remove = {operate, with_parts<delete_failover>, some_services}},
    {.pattern = "/v1/roster/failover/", .get = {read_service, get_failover, Sight::service}},

    {.pattern = "/v1/roster/files", .get = {show_sets, with_parts<get_file_sets>}},
    {.pattern = "/v1/roster/files/",
     .get = {read_set, with_parts<get_file_set>, a_version},
     .put = {push_set, with_parts<put_file_set>, a_body}},

    {.pattern = "/v1/roster/hosts", .get = {show_nodes, with_parts<get_hosts>, Sight::everything}},
    {.pattern = "/v1/roster/hosts/", .get = {read_host, with_parts<get_hosts>, Sight::host}},

    {.pattern = "/v1/roster/ids/", .put = {use_sessions, with_parts<put_ids>, a_count}},

    {.pattern = "/v1/roster/jobs", .get = {list_jobs, with_parts<get_jobs>, waiting}},
    {.pattern = "/v1/roster/jobs/",
     .get = {list_jobs, with_parts<get_job>, job_query},
     .remove = {list_jobs, with_parts<delete_job>}},

    {.pattern = "/v1/roster/journal",
     .get = {list_changes, with_parts<get_journal>, journal_query, Sight::everything}},

    {.pattern = "/v1/roster/locks", .get = {read_locks, with_parts<get_locks>}},
    {.pattern = "/v1/roster/locks/",
     .get = {read_sessions, with_parts<get_lock>},
     .remove = {operate, with_parts<break_lock>}},

    {.pattern = "/v1/roster/master", .get = {read_agent, get_master}},

    {.pattern = "/v1/roster/openapi", .get = {anybody, get_openapi}},

    {.pattern = "/v1/roster/overview",
     .get = {list_services, with_parts<get_overview>, overview_query, Sight::overview}},

    {.pattern = "/v1/roster/page/balancers",
     .get = {show_nodes, with_parts<page::get_balancers>, page_query}},
    {.pattern = "/v1/roster/page/causes",
     .get = {list_services, page::get_causes, page_query, Sight::everything}},
    {.pattern = "/v1/roster/page/changes",
     .get = {list_changes, with_parts<page::get_changes>, changes_query, Sight::everything}},
    {.pattern = "/v1/roster/page/hosts", .get = {show_nodes, page::get_hosts, page_query}},
    {.pattern = "/v1/roster/page/instances",
     .get = {show_services, page::get_instances, page_query}},
    {.pattern = "/v1/roster/page/keys", .get = {show_keys, page::get_keys, page_query}},
    {.pattern = "/v1/roster/page/pulse", .get = {list_services, page::get_pulse}},
    {.pattern = "/v1/roster/page/services",
     .get = {show_services, page::get_services, page_query, Sight::everything}},
    {.pattern = "/v1/roster/progress/", .put = {use_sessions, with_parts<put_progress>, a_body}},
    {.pattern = "/v1/roster/progress/job/", .put = {anybody, with_parts<put_job_progress>, a_body}},

    {.pattern = "/v1/roster/prometheus",
     .get = {show_services, get_prometheus_targets, some_services, Sight::everything}},

    {.pattern = "/v1/roster/quarantine", .get = {read_agent, with_parts<get_quarantine>}},
    {.pattern = "/v1/roster/quarantine/restore/",
     .put = {operate, with_parts<put_quarantine_restore>}},

    {.pattern = "/v1/roster/questions", .put = {read_hosts, with_parts<put_question>, a_body}},
    {.pattern = "/v1/roster/queue/",
     .get = {read_sessions, with_parts<get_queue>},
     .put = {use_sessions, with_parts<put_queue>, an_entry},
     .remove = {use_sessions, with_parts<take_from_queue>}},

    {.pattern = "/v1/roster/ready", .get = {anybody, with_parts<get_ready>, a_probe}},

    {.pattern = "/v1/roster/servers/finish-upgrade",
     .put = {operate, with_parts<put_finish_upgrade>}},
    {.pattern = "/v1/roster/services", .get = {show_services, get_service_sums, Sight::everything}},

    {.pattern = "/v1/roster/restarts/",
     .put = {change_service, put_restart, a_restart},
     .remove = {change_service, delete_restart}},

    {.pattern = "/v1/roster/shares", .get = {read_sessions, with_parts<get_shares>}},
    {.pattern = "/v1/roster/shares/",
     .get = {read_sessions, with_parts<get_share>},
     .put = {use_sessions, put_share, a_body},
     .remove = {operate, with_parts<delete_share>}},

    {.pattern = "/v1/roster/sinks", .get = {read_agent, with_parts<get_sinks>}},
    {.pattern = "/v1/roster/sinks/render/",
     .get = {operate, with_parts<get_sink_rendering>, some_counts}},

    {.pattern = "/v1/roster/site-confirmation",
     .put = {read_services, with_parts<put_site_confirmation>, a_patience}},
    {.pattern = "/v1/roster/site-drain",
     .put = {operate, with_parts<put_site_drain>, a_site_drain},
     .remove = {operate, with_parts<delete_site_drain>, a_site}},
    {.pattern = "/v1/roster/sites", .get = {show_services, get_sites, Sight::overview}},
    {.pattern = "/v1/roster/sites/invite",
     .put = {operate, with_parts<put_site_invite>, site_invitation}},
    {.pattern = "/v1/roster/sites/join", .put = {operate, with_parts<put_site_join>, site_join}},
    {.pattern = "/v1/roster/sites/link/", .remove = {operate, with_parts<delete_site_link>}},

    {.pattern = "/v1/session/create", .put = {change_sessions, put_session_create}},
    {.pattern = "/v1/session/destroy/", .put = {change_sessions, put_session_destroy}},
    {.pattern = "/v1/session/info/", .get = {list_sessions, get_session}},
    {.pattern = "/v1/session/list", .get = {list_sessions, get_sessions}},
    {.pattern = "/v1/session/node/", .get = {list_sessions, get_sessions_of_node}},
    {.pattern = "/v1/session/renew/", .put = {change_sessions, put_session_renew}},

    {.pattern = "/v1/snapshot", .get = {read_all, with_parts<get_snapshot>}},

    {.pattern = "/v1/status/leader", .get = {anybody, get_leader}},
    {.pattern = "/v1/status/peers", .get = {anybody, get_peers}},

    {.pattern = "/v1/txn", .put = {find_keys, put_txn}},

    {.pattern = "/v3/discovery:endpoints",
     .put = {read_services, with_parts<post_envoy_endpoints>}},

    {.pattern = "/v1/agent/connect/ca/roots", .get = {anybody, refuse_mesh}},
    {.pattern = "/v1/connect/ca/roots", .get = {anybody, refuse_mesh}},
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
    constexpr std::array<std::string_view, 9> prefixes{"/v1/agent/",
                                                       "/v1/catalog/",
                                                       "/v1/health/",
                                                       "/v1/roster/clients/",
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

std::span<const Route> routes() { return table; }
PathRules path_rules() {
    return {takes_any_name, has_datacenter, is_own_route, tell_journal, has_other_sites};
}

}  // namespace http
