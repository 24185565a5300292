#pragma once
// /v1/status: the leader and the peers; also "/", and the endpoints that this agent does not serve.
//
// Fed by:  Router.
// Thread:  http.

#include "http/server/message.hpp"

namespace http {

coord::Task<Response> get_root(Api& api, const Request& request);
coord::Task<Response> get_leader(Api& api, const Request& request);
coord::Task<Response> get_peers(Api& api, const Request& request);
// /v1/roster/core: for programs that open their own session.
coord::Task<Response> get_core(Api& api, const Request& request);
// The error of a Consul agent without a service mesh.
coord::Task<Response> refuse_mesh(Api& api, const Request& request);
// 501, for endpoints that Consul has and this agent does not.
coord::Task<Response> refuse_unserved(Api& api, const Request& request);

}  // namespace http
