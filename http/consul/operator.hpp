#pragma once
// /v1/operator/raft and /v1/snapshot: the servers that form the core, and its backups.
//
// Fed by:  Router.
// Read by: operators, `roster servers` and `roster snapshot`.
// Thread:  http; requests reach the core through the agent thread.
// Fails:   400 for an invalid request, 404 for an unknown server, 409 if the change is refused, 503
//          if the core cannot do it now, 501 if this agent has no core. The body says what to do.

#include "http/consul/parts.hpp"

namespace http {

coord::Task<Response> get_raft_configuration(AdminApi& api, const Request& request);
// Returns 429 unless all voters work, and there are as many as cluster.voters wants.
coord::Task<Response> get_autopilot_health(AdminApi& api, const Request& request);
coord::Task<Response> put_raft_peer(AdminApi& api, const Request& request);     // ?address=
coord::Task<Response> delete_raft_peer(AdminApi& api, const Request& request);  // ?id= or ?address=
coord::Task<Response> put_raft_promote(AdminApi& api, const Request& request);  // ?id= or ?address=
coord::Task<Response> put_raft_demote(AdminApi& api, const Request& request);   // ?id= or ?address=
coord::Task<Response> put_finish_upgrade(AdminApi& api, const Request& request);
coord::Task<Response> get_snapshot(AdminApi& api, const Request& request);  // ?stale
coord::Task<Response> refuse_restore(Api& api, const Request& request);

}  // namespace http
