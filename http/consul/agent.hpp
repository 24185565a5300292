#pragma once
// /v1/agent: the local services, their health, and why the catalog changed.
//
// Fed by:  Router.
// Thread:  http; local services and checks are read on the agent thread.

#include "http/server/message.hpp"

namespace http {

coord::Task<Response> get_local_services(Api& api, const Request& request);
coord::Task<Response> get_local_service(Api& api, const Request& request);
coord::Task<Response> get_local_checks(Api& api, const Request& request);
coord::Task<Response> get_health_by_id(Api& api, const Request& request);
coord::Task<Response> get_health_by_name(Api& api, const Request& request);
coord::Task<Response> put_leave(Api& api, const Request& request);
coord::Task<Response> put_reload(Api& api, const Request& request);

}  // namespace http
