#pragma once
// Sums up what the streams of this host have accepted, for drains, splits and `roster status`.
//
// Fed by:  Server, after a change.
// Read by: SinkReports, to which each program is a sink.
// Thread:  http; a pure function.
// Holds:   a stream that rejects a response, or owes an answer for xds_client_patience, has lapsed: it is
//          named, and no drain waits for it. A stream that is younger than a second is left out unless it
//          is behind, so that short-lived programs cause no writes to the core.

#include "agent/base/model/problem.hpp"
#include "agent/discovery/sinks/sink_reports.hpp"
#include "modules/xds/stream.hpp"

#include <optional>
#include <set>

namespace agent::xds {

struct Review {
    sinks::HostReport reports = {};
    Problems problems = {};

    bool operator==(const Review&) const = default;
};

// `next`: when the result may change merely because time has passed.
Review review_streams(const std::set<Stream*>& streams, Time now, std::optional<Time>& next);

}  // namespace agent::xds
