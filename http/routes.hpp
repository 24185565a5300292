#pragma once
// The route table of the HTTP face. Paths that are not in it are not served.
//
// Fed by:  the handlers in consul/, roster/ and page/.
// Read by: Server, which gives it to its Router.
// Thread:  any; it is constant.

#include "http/agent_parts.hpp"
#include "http/server/api.hpp"
#include "http/server/router.hpp"

#include <span>

namespace http {

// The Router that serves routes() must get this kind of Api. It refers to `parts`.
struct RouteApi : Api {
    RouteApi(const Api& api, const AgentParts& parts)
        : Api(api),
          groups{{api, parts.admin},
                 {api, parts.cluster},
                 {api, parts.sinks},
                 {api, parts.status},
                 {api, parts.fleet}} {}

    struct Groups : AdminApi, ClusterApi, SinkApi, StatusApi, FleetApi {
    } groups;
};

std::span<const Route> routes();
PathRules path_rules();

}  // namespace http
