#pragma once
// Tells all hosts which drained instances the sinks of this host have released, and which splits they
// have applied.
//
// Fed by:  Sinks, with the report of each; the states of the client's session.
// Read by: `roster drain` and `roster split`, which wait for every sink that follows the service.
// Thread:  agent; the pure functions on any.
// Holds:   the znode /roster/sinks/<node> exists as long as its agent runs and has sinks. It lists
//          the services that they follow, so `roster drain` also waits for a host that has not seen
//          the drain yet. It changes only while something is drained or split.
// Fails:   read() returns the ensemble's error. A malformed report is skipped.

#include "agent/base/model/service.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/reconciler.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::sinks {

inline constexpr std::string_view sinks_root = "/roster/sinks";
// How long a drain or a split waits for an xDS client.
inline constexpr std::chrono::seconds xds_client_patience{15};

struct SinkReport {
    std::vector<std::string> services;  // names and patterns, as configured
    // By instance_name(): drained, without new clients from the target, and without sessions there.
    std::set<std::string> released = {};
    bool spans_sites = false;  // it follows "any" or "all", so its services need not run here
    std::map<std::string, std::int64_t> splits = {};  // their versions, by service in lower case
    std::string ignores_splits = {};  // the setting that keeps it from following them, if any
    // Only for the xDS streams of a program. Drains wait only briefly for those.
    std::string client = {};  // "user billing (billing.service)"
    std::string lapse = {};   // why drains no longer wait for it: "rejects its list"; or empty

    bool operator==(const SinkReport&) const = default;
};

using HostReport = std::map<std::string, SinkReport>;              // by the sink's name
using HostReports = std::map<std::string, HostReport>;             // by the host's
using DrainedInstances = std::multimap<std::string, std::string>;  // by service: instance_name()

std::string encode(const HostReport& report);
Parsed<HostReport> decode_host_report(std::string_view json);

// `sink "edge" on host "h1"`, `the xDS client of user billing (billing.service) on host "h1"`
std::string name_sink(const HostReport::value_type& sink, const std::string& host);
// Whether the sink has not released all of `drained`.
bool holds(const SinkReport& sink, const DrainedInstances& drained);

// The sinks that have not followed a drain or a split, in words.
struct Holders {
    std::vector<std::string> awaited = {};
    std::vector<std::string> lapsed =
        {};                     // xDS clients that are no longer awaited, with the reason
    bool has_balancer = false;  // Not all that are awaited are xDS clients.

    void add(const HostReport::value_type& sink, const std::string& host);
};
Holders find_holders(const HostReports& reports, const DrainedInstances& drained);

class SinkReports {
public:
    static constexpr bool has_no_problems = true;

    SinkReports(coord::Client& client, std::string_view node);

    void put(const std::string& sink, SinkReport report);  // without services: the sink is gone
    void on_session_state(coord::SessionState state) { writer_.on_session_state(state); }
    void stop() { writer_.stop(); }

    // Returns the reports of all hosts.
    [[nodiscard]] coord::Task<coord::Result<HostReports>> read() const;

private:
    coord::Client& client_;
    std::string path_;
    HostReport here_;
    coord::Reconciler writer_;
};

}  // namespace agent::sinks
