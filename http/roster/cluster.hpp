#pragma once
// /v1/roster/cluster: this host's place in its cluster; invites other hosts, joins another cluster.
//
// Fed by:  Router.
// Read by: `roster invite`, `roster join`, `roster members revoke`.
// Thread:  http; the work is done on the agent thread.
// Fails:   409 with the reason; 403 for callers on other hosts.

#include "http/roster/parts.hpp"

namespace http {

// {"Cluster": "roster-0123456789abcdef", "Role": "agent", "Address", "Servers", "Connected"}.
// `Cluster` is empty for a host that has joined none. While the cluster replaces its authority, servers
// add "NewAuthority": {"Late", "UntilMs"}, with the names of the hosts that still use the old one.
coord::Task<Response> get_cluster(ClusterApi& api, const Request& request);
// Takes ?replace. Returns 202: the agent restarts.
coord::Task<Response> put_cluster_authority(ClusterApi& api, const Request& request);
// Takes ?server, ?address, ?hosts, ?for and ?disposable. Returns {"Token"}, or 202 if the agent
// restarts: then ask again.
coord::Task<Response> put_cluster_invite(ClusterApi& api, const Request& request);
// {"Invitations": [{"ID", "Role", "Hosts", "Used", "UntilMs", "Disposable", "By"}]}. A host token has
// 0 hosts.
coord::Task<Response> get_cluster_invitations(ClusterApi& api, const Request& request);
coord::Task<Response> delete_cluster_invitation(ClusterApi& api, const Request& request);
// The body is the token; takes ?discard. Returns 202: the agent restarts.
coord::Task<Response> put_cluster_join(ClusterApi& api, const Request& request);
// Returns {"Restarts"}: true for a server, because the cluster then gets a new authority. "Ended" then
// lists the tokens that no longer work.
coord::Task<Response> delete_cluster_host(ClusterApi& api, const Request& request);
// Takes ?old, ?new and ?repeated. Returns {"Step", "RaftID"}: repeat it until the step is "done".
coord::Task<Response> put_server_replacement(ClusterApi& api, const Request& request);

}  // namespace http
