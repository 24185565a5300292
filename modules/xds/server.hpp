#pragma once
// The xDS server: it gives each connection the rights of its user, and each change to the streams.
//
// Fed by:  http::Server, with sockets and with the changes of its views.
// Thread:  http.
// Holds:   it sends nothing before the catalog is known. Without a client it has no timer.

#include "http/server/module_server.hpp"
#include "modules/xds/review.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>

namespace agent::xds {

struct ServerOptions {
    std::shared_ptr<Counters> counters;
    // An agent that leaves takes its host's instances out, and could not tell the clients of their return.
    // So they keep the lists that they had before.
    std::shared_ptr<const std::atomic<bool>> is_stopping;
    std::function<void(Review)> report;  // called on the http thread
    std::chrono::milliseconds keep;      // catalog.keep
};

std::unique_ptr<http::ModuleServer> make_server(http::Api& api, ServerOptions options);

}  // namespace agent::xds
