#pragma once
// A request and its response as plain values, so that handlers do not depend on Beast.
//
// Fed by:  Connection, which reads a request off the socket.
// Read by: Router and every handler.
// Thread:  http; these are values.
// Fails:   parse_target returns nothing for a malformed target.

#include "agent/base/net/api_error.hpp"
#include "coord/base/async.hpp"
#include "http/server/body.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace http {

using agent::net::ApiError;
using Fields = std::vector<std::pair<std::string, std::string>>;

struct Target {
    std::string path;  // decoded
    Fields query;      // decoded, in the order given
};

std::optional<Target> parse_target(std::string_view target);

struct Api;
template <class Parts>
struct ApiWith;
struct Principal;

struct Request {
    std::string method;
    Target target;
    Fields header;
    std::string body;
    unsigned version = 11;                       // of HTTP: 10, 11
    bool is_local = false;                       // received on a unix socket
    std::shared_ptr<const Principal> principal;  // the caller
    std::string parameter;  // the path after the route's pattern; set by the Router
    // Another site, "any" or "all"; empty: this one. The Router takes it out of the query.
    std::string site = {};
    // Unknown fields of the body. The Router reports them to the client.
    mutable std::vector<std::string> ignored_fields = {};
    // The handler has recorded in the journal who did it, so the Router does not.
    mutable bool is_noted = false;
    // Calls `gone` once if the client hangs up before the reply. May be empty.
    std::function<void(std::function<void()> gone)> on_hangup;

    // Whether the key is present, with any value: ?pretty, ?stale=false.
    [[nodiscard]] bool has(std::string_view key) const;
    // The first value of the key; empty if there is none.
    [[nodiscard]] std::string_view query(std::string_view key) const;
    [[nodiscard]] std::vector<std::string> all(std::string_view key) const;
    // The first header of that name, case-insensitive; empty if there is none.
    [[nodiscard]] std::string_view find_header(std::string_view name) const;
};

// A body that is too large for memory. It is read piece by piece while it is sent. A read error
// ends the connection.
struct Stream {
    std::uint64_t bytes = 0;
    std::function<std::string(std::uint64_t offset, std::size_t count)> read;
};

// A body without an end that is known: the next piece when there is one; empty: that was all. An
// object of its own, because it outlives the handler.
using Pieces = std::function<coord::Task<std::string>()>;

struct Response {
    int status = 200;
    std::string content_type;  // empty if there is no body
    Fields header;
    std::string body;
    std::shared_ptr<const Body> shared;  // instead of `body`: shared by several responses
    std::optional<Stream> stream;        // instead of `body`
    Pieces pieces;                       // instead of `body`
    bool close = false;                  // close the connection after this response
    bool may_compress = true;            // if the client asks for it
    std::function<void()> sent;          // called once the response has been sent
    // With status 101: gets the connection's descriptor, and serves it to its end.
    std::function<coord::Task<void>(int socket)> take_over;

    [[nodiscard]] std::size_t size() const { return shared ? shared->size() : body.size(); }
    // Turns `body` into `shared`.
    void share();
};

// Reads a boolean as Go does: "1", "t", "true" and so on; "" is true. Empty if malformed.
std::optional<bool> parse_flag(std::string_view text);

bool equal_ignoring_case(std::string_view a, std::string_view b);

// An error as Consul sends it: plain text, with the sentence as the whole body.
Response plain(int status, std::string sentence);
// Returns "No cluster leader: " and the detail, or the error's words alone.
std::string describe(ApiError error, std::string_view detail);
Response plain(int status, ApiError error, std::string_view detail = {});

}  // namespace http
