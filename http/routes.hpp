#pragma once
// The route table of the HTTP face. Paths that are not in it are not served.
//
// Fed by:  the handlers in consul/ and roster/.
// Read by: Server, which gives it to its Router.
// Thread:  any; it is constant.

#include "http/agent_parts.hpp"
#include "http/server/api.hpp"
#include "http/server/router.hpp"

#include <span>
#include <vector>

namespace http {

// The Router that serves routes() must get this kind of Api. It refers to `parts`.
struct RouteApi : Api {
    RouteApi(const Api& api, const AgentParts& parts)
        : Api(api),
          groups{{api, parts.admin},
                 {api, parts.cluster},
                 {api, parts.sinks},
                 {api, parts.status},
                 {api, parts.site}} {}

    struct Groups : AdminApi, ClusterApi, SinkApi, StatusApi, SiteApi {
    } groups;
};

// Calls a handler that needs more than Api. The type of its first parameter selects the parts.
template <auto handler>
coord::Task<Response> with_parts(Api& api, const Request& request) {
    // NOLINTNEXTLINE(*-static-cast-downcast): the Router of this table is given a RouteApi
    return handler(static_cast<RouteApi&>(api).groups, request);
}

// The core's routes, and those of modules.
std::vector<Route> routes(std::span<const Route> of_modules);
PathRules path_rules();

}  // namespace http
