#pragma once
// Sends one HTTP/1.1 request, for HTTP checks and for the command line.
//
// Fed by:  checks/http_check, cli/.
// Thread:  the one that runs `io`.
// Holds:   the whole exchange, redirects included, ends within `timeout`; at most `body_bytes_max`
//          of the body is kept, and at most 64 KiB of header is read. `localhost` is loopback by
//          definition (RFC 6761 §6.3); other names go to the system's resolver, one at a time.
//          Redirects to a unix socket are not followed.
// Fails:   HttpFailure, with a message such as "connection refused" or "timed out after 2s".

#include "agent/base/net/connect.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace boost::asio::ssl {
class context;
}

namespace agent::net {

struct HttpRequest {
    std::string method = "GET";
    std::string url;  // http://, https://, or unix:/path/to.sock:/v1/…
    std::vector<std::pair<std::string, std::string>> header;
    std::string body;
    std::chrono::milliseconds timeout{10'000};
    std::chrono::milliseconds silence_max{0};  // without a byte of the reply; 0: only `timeout`
    std::size_t body_bytes_max = std::size_t{16} << 20U;
    // Gets the body of a 2xx reply piece by piece, instead of the reply. Return false to give up.
    std::function<bool(std::string_view piece)> take_body = {};
    bool follow_redirects = false;  // at most 5
    bool tls_skip_verify = false;
    std::string tls_server_name;
    // With our certificate, and the authorities to trust; null: the system's, and no certificate.
    std::shared_ptr<boost::asio::ssl::context> tls = {};
    Reach reach = Reach::all;    // Only `all` and `files` can use unix sockets.
    bool is_repeatable = false;  // although it is no GET, sending it twice does no harm
    // Gets a function that makes the request fail now. It may be called at any time.
    std::function<void(std::function<void()> cancel)> take_cancel = {};
};

struct HttpReply {
    int status = 0;
    std::string reason;
    std::vector<std::pair<std::string, std::string>> header;
    std::string body;
    bool truncated = false;  // the body was longer than body_bytes_max

    // The value of the first header of that name, case-insensitive; empty if there is none.
    [[nodiscard]] std::string_view find(std::string_view name) const;
};

struct HttpFailure {
    std::string message;
    bool timed_out = false;
    bool unreachable = false;  // it could not connect
    bool is_silent = false;    // it has timed out by `silence_max`
};

// Returns a sentence if the environment names a proxy for this URL, because fetch() uses none.
std::string name_unused_proxy(std::string_view url);

class IdleConnections;

// With `idle`, a GET with the request's `tls` uses a connection from there, and leaves it there.
coord::Task<std::variant<HttpReply, HttpFailure>>
fetch(boost::asio::io_context& io, HttpRequest request, std::shared_ptr<IdleConnections> idle = {});

}  // namespace agent::net
