#pragma once
// The rights that routes ask of their callers.
//
// Read by: the tables of routes, of the core and of modules.
// Thread:  any; constants.

#include "http/server/gate.hpp"

namespace http::needs {

using agent::rights::Access;
using agent::rights::Resource;
using Which = Need::Which;

// What else a list shows: see Need::also.
inline constexpr Resource with_hosts[] = {Resource::node};
inline constexpr Resource with_services[] = {Resource::service};
inline constexpr Resource with_keys[] = {Resource::key};
inline constexpr Resource in_jobs[] = {Resource::files, Resource::session, Resource::node};
inline constexpr Resource in_journal[] = {Resource::node,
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
inline constexpr Need anybody{Resource::agent, Access::deny};
inline constexpr Need read_agent{Resource::agent, Access::read, Which::here};
inline constexpr Need change_agent{Resource::agent, Access::write, Which::here};
inline constexpr Need read_core{Resource::operations, Access::read};
inline constexpr Need list_nodes{Resource::node, Access::read, Which::listed};
inline constexpr Need read_hosts{Resource::node, Access::read};
inline constexpr Need read_node{Resource::node, Access::read, Which::named, with_services};
inline constexpr Need read_host{Resource::node, Access::read, Which::named};
inline constexpr Need show_nodes{Resource::node, Access::read, Which::some};
inline constexpr Need change_host{Resource::node, Access::write, Which::here};
inline constexpr Need change_nodes{Resource::node, Access::write, Which::found};
inline constexpr Need list_services{Resource::service, Access::read, Which::listed, with_hosts};
inline constexpr Need show_services{Resource::service, Access::read, Which::some, with_hosts};
inline constexpr Need list_changes{Resource::service, Access::read, Which::listed, in_journal};
inline constexpr Need read_services{Resource::service, Access::read};
inline constexpr Need read_service{Resource::service, Access::read, Which::named, with_hosts};
inline constexpr Need change_service{Resource::service, Access::own, Which::found};
inline constexpr Need show_expected{Resource::service, Access::read, Which::some};
inline constexpr Need read_expected{Resource::service, Access::read, Which::named};
inline constexpr Need show_keys{Resource::key, Access::read, Which::some};
inline constexpr Need read_key{Resource::key, Access::read, Which::named};
inline constexpr Need write_key{Resource::key, Access::write, Which::named};
inline constexpr Need read_acl{Resource::acl, Access::read};
inline constexpr Need write_acl{Resource::acl, Access::write};
inline constexpr Need find_keys{Resource::key, Access::read, Which::found};
inline constexpr Need read_sessions{Resource::session, Access::read};
inline constexpr Need read_locks{Resource::session, Access::read, Which::all, with_keys};
inline constexpr Need list_sessions{Resource::session, Access::read, Which::listed};
inline constexpr Need change_sessions{Resource::session, Access::own, Which::found};
inline constexpr Need list_events{Resource::event, Access::read, Which::listed};
inline constexpr Need fire_event{Resource::event, Access::write, Which::named};
inline constexpr Need list_queries{Resource::query, Access::read, Which::listed};
inline constexpr Need change_queries{Resource::query, Access::write, Which::found};
inline constexpr Need use_sessions{Resource::session, Access::own};
inline constexpr Need show_sets{Resource::files, Access::read, Which::some};
inline constexpr Need read_set{Resource::files, Access::read, Which::named, with_hosts};
inline constexpr Need push_set{Resource::files, Access::write, Which::named};
inline constexpr Need list_jobs{Resource::command, Access::read, Which::listed, in_jobs};
inline constexpr Need show_commands{Resource::command, Access::read, Which::some, with_hosts};
inline constexpr Need run_command{Resource::command, Access::write, Which::named};
inline constexpr Need read_all{Resource::acl, Access::write};  // includes secrets
inline constexpr Need operate{Resource::operations, Access::write};

}  // namespace http::needs
