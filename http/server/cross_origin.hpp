#pragma once
// Protects the API from web pages that are open in a browser on this host or network.
//
// Fed by:  Server, with each request before it is routed.
// Thread:  http. The counters may be read from any thread.
// Holds:   no DNS rebinding: if Host is a name, it must be one of this agent's. No cross-site
//          writes: Origin and Sec-Fetch-Site, if present, must name this agent, or an origin that
//          the configured Access-Control-Allow-Origin allows. Roster's own page may also write
//          through a proxy that has one of this agent's names.
// Fails:   400 for a missing or repeated Host; 403 with a sentence that says what to configure.
// Source:  RFC 9112 §3.2; the Fetch standard's Origin, and Fetch Metadata's Sec-Fetch-Site.

#include "coord/base/metrics.hpp"
#include "http/server/message.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace http {

// Cuts a client's text, and makes it printable() for a header or a message.
std::string shown(std::string_view text);

struct CrossOriginRules {
    std::vector<std::string> names;  // of this agent; "*.example": all below it; "*": any
    std::string allow_origin;        // Access-Control-Allow-Origin; empty: no other origin
};

class CrossOrigin {
public:
    explicit CrossOrigin(CrossOriginRules rules) : rules_(std::move(rules)) {}

    void replace(CrossOriginRules rules) { rules_ = std::move(rules); }
    // Returns the response if the request is refused.
    std::optional<Response> refuse(const Request& request);
    [[nodiscard]] std::vector<coord::Metric> metrics() const { return metrics_.read(); }

private:
    [[nodiscard]] bool is_own_name(std::string_view host) const;
    [[nodiscard]] bool is_foreign_write(const Request& request) const;

    CrossOriginRules rules_;
    coord::MetricSet metrics_;
    coord::MetricFamily refused_{metrics_,
                                 "roster_http_refused_total",
                                 "Requests refused because a foreign web page may have sent them.",
                                 "reason"};
    coord::Counter foreign_hosts_{refused_, "host"};
    coord::Counter foreign_origins_{refused_, "origin"};
};

}  // namespace http
