#pragma once
// Reads from an API that lists with JSON and reports changes as lines of JSON.
//
// Fed by:  the sources for containers and Kubernetes; the bridge to Consul.
// Thread:  the one that runs `io`.
// Holds:   a body, and a line of a stream, has at most the request's `body_bytes_max`.
// Fails:   ApiReply::outcome.

#include "agent/base/net/http_client.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fallible.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <functional>
#include <string_view>

namespace agent::sources {

struct ApiReply {
    net::HttpReply http = {};      // its status is 0 if there was no reply
    coord::Fallible outcome = {};  // fails unless the status is 200: "403 Forbidden: …"
    bool is_silent = false;        // see HttpFailure
};

coord::Task<ApiReply> call_api(boost::asio::io_context& io, net::HttpRequest request);

// A failure ends the stream.
using TakeLine = std::function<coord::Fallible(std::string_view line)>;
// Returns when the stream ends. `take` is not called after that.
coord::Task<ApiReply>
stream_lines(boost::asio::io_context& io, net::HttpRequest request, TakeLine take);

coord::Task<void> pause_for(boost::asio::io_context& io, std::chrono::milliseconds pause);

}  // namespace agent::sources
