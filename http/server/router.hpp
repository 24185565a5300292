#pragma once
// Finds the handler of a path, calls it, and counts the replies.
//
// Fed by:  Connection, with every request.
// Read by: the metrics, by route and status class.
// Thread:  http. The counters may be read from any thread.
// Holds:   an exact pattern takes precedence over a prefix, a longer prefix over a shorter one.
// Fails:   404 for an unknown path, 405 with Allow for a wrong method, 400 for a path with control
//          characters, 403 without the right, 400 for input that one of Roster's own routes does
//          not take; all in plain text, as Consul does.

#include "coord/base/metrics.hpp"
#include "http/server/gate.hpp"
#include "http/server/inputs.hpp"
#include "http/server/message.hpp"
#include "http/server/throttle.hpp"

#include <array>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace http {

using Handler = coord::Task<Response> (*)(Api&, const Request&);

// What a handler reads of the catalog. This matters on an agent that follows only a part of it.
enum class Sight {
    own,         // this host, or whatever the handler asks for itself
    service,     // the one in the request's parameter
    host,        // the one in the request's parameter: a server answers for other hosts
    everything,  // a server answers
    stream,      // a server answers, piece by piece
    overview,    // a server answers; if none does, the handler says what this agent knows
};

// The constructor requires a Need for every handler.
struct Method {
    constexpr Method() = default;
    constexpr Method(Need what, Handler how, Sight reads = Sight::own)
        : need(what), handler(how), sight(reads) {}
    constexpr Method(Need what, Handler how, Inputs takes, Sight reads = Sight::own)
        : need(what), handler(how), sight(reads), inputs(takes) {}

    Need need;
    Handler handler = nullptr;
    Sight sight = Sight::own;
    std::optional<Inputs> inputs;  // empty: none on a strict path, and any elsewhere
};

// If the pattern ends in '/', the rest of the path becomes the request's parameter.
struct Route {
    std::string_view pattern;
    Method get = {};     // HEAD as well
    Method put = {};     // POST as well, for some old clients
    Method remove = {};  // DELETE
};

// What the table's owner knows about whole groups of paths.
struct PathRules {
    bool (*takes_any_name)(const Request&);            // even one with control characters
    bool (*has_datacenter)(std::string_view pattern);  // does not ignore ?dc
    bool (*is_strict)(std::string_view pattern);       // takes only its Inputs
    coord::Task<void> (*tell_journal)(Api&, const Request&);
    bool (*has_sites)(std::string_view pattern, const Request&) = nullptr;  // answers for others
};

class Router {
public:
    Router(Api& api, std::span<const Route> routes, PathRules rules);

    coord::Task<Response> answer(Request& request);
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

    void stop() { throttle_.stop(); }

private:
    coord::Task<Response>
    dispatch_in_turn(const Route& route, const Method& method, Request& request);
    coord::Task<Response> carry_out(const Route& route, const Method& method, Request& request);
    using Classes = std::array<coord::Counter, 5>;  // 1xx … 5xx

    [[nodiscard]] std::size_t find(std::string_view path) const;  // table_.size(): none
    coord::Task<Response> dispatch(const Route& route, Request& request);

    Api& api_;
    std::span<const Route> table_;
    std::unordered_map<std::string_view, std::size_t> places_;  // in the table, by pattern
    std::size_t pattern_bytes_max_ = 0;
    PathRules rules_;
    std::vector<Classes> counts_;  // one per route; the last is for unknown paths
    Throttle throttle_;
    bool waits_for_unread_ = true;  // until that has failed: the core may never grant them
};

}  // namespace http
