#pragma once
// The routes and refusals that modules add to the HTTP API.
//
// Fed by:  each module's attach().
// Thread:  http.

#include "http/server/message.hpp"
#include "http/server/router.hpp"

#include <functional>
#include <optional>
#include <vector>

namespace http {

struct Extensions {
    std::vector<Route> routes;  // Each replaces the core's route with its pattern, if there is one.
    // These see every request before the router does.
    std::vector<std::function<std::optional<Response>(const Api&, const Request&, bool has_tls)>>
        refusals;
};

}  // namespace http
