#pragma once
// The run of an HTTP, TCP or script check: one for each interval.
//
// Fed by:  CheckRunner, which runs each probe on its schedule, one run at a time.
// Read by: CheckRunner, which applies the thresholds to each result.
// Thread:  agent.
// Holds:   a run ends within its timeout and never blocks the thread.

#include "agent/base/host/programs.hpp"
#include "agent/base/host/sandbox.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/connect.hpp"
#include "coord/base/async.hpp"

#include <memory>

namespace agent::checks {

class CheckTls;
class Pace;

struct ProbeResult {
    CheckStatus status;
    bool timed_out = false;
};

// A check that was registered over HTTP must not reach every address that this host can.
inline net::Reach reach_of(const CheckDefinition& check) {
    if (check.source == Source::node_writer) return net::Reach::node_writers;
    return is_from_file(check.source) ? net::Reach::files : net::Reach::outsiders;
}

class Probe {
public:
    virtual ~Probe() = default;
    Probe() = default;
    Probe(const Probe&) = delete;
    Probe& operator=(const Probe&) = delete;

    virtual coord::Task<ProbeResult> run() = 0;
    // The result of the current run is no longer needed.
    virtual void cancel() {}
};

struct ProbeNeeds {
    boost::asio::io_context& io;
    host::Programs& programs;
    Pace& pace;
    const CheckDefinition& check;
    host::Sandbox sandbox;
    const CheckTls* tls = nullptr;  // outlives the probe; null: the system's authorities
};

// The source of each kind that is polled defines this function. If it is missing, the linker says so:
//     std::unique_ptr<Probe> make_probe(ProbeOf<CheckKind::tcp>, const ProbeNeeds& needs)
template <CheckKind>
struct ProbeOf {};

}  // namespace agent::checks
