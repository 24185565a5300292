#pragma once
// The agent's request to the root helper, one line of JSON, and the helper's reply.
//
// Fed by:  RootSink; the root helper's duty, with bytes that a broken agent may have sent.
// Thread:  any; pure functions.
// Holds:   a request has a name and data, but no path, no command and no file content.

#include "agent/discovery/sinks/desired_set.hpp"
#include "agent/discovery/sinks/sink.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace agent::sinks {

struct RootRequest {
    std::string sink;
    std::optional<DesiredSet> set;  // none: only reload
};

std::string encode(const RootRequest& request);
std::optional<RootRequest> parse_root_request(std::string_view line);

// Leaves out the fields that only HAProxy's socket provides.
std::string encode(const Outcome& outcome);
std::optional<Outcome> parse_outcome(std::string_view text);

}  // namespace agent::sinks
