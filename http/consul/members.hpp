#pragma once
// /v1/agent/self and members: this agent and the others, as Consul describes them.
//
// Fed by:  Router.
// Read by: Prometheus, Nomad, Datadog, Vault and others, each of which needs some of the fields.
// Thread:  http; the registrar is read on the agent thread.

#include "http/consul/parts.hpp"

namespace http {

coord::Task<Response> get_self(Api& api, const Request& request);
coord::Task<Response> get_version(Api& api, const Request& request);
// Includes absent hosts. ?wan: servers only
coord::Task<Response> get_members(Api& api, const Request& request);
// Takes an absent host off the list.
coord::Task<Response> put_force_leave(AdminApi& api, const Request& request);

}  // namespace http
