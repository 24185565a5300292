#pragma once
// Balancers that poll this agent for their instances, as Envoy does. Each request says which
// response the balancer has applied.
//
// Fed by:  http, with each request, each response, and each change of a requested service.
// Read by: SinkReports, so that `roster drain` waits for them as for a [[sink]].
// Thread:  agent.
// Holds:   at most 1,000 are tracked. A balancer that has sent no request for a minute is
//          forgotten.

#include "agent/discovery/sinks/sink_reports.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace agent::sinks {

// The current response for a service. The sets are by instance_name().
struct SinkAnswer {
    std::uint64_t version = 0;
    std::set<std::string> active = {};   // they get new clients
    std::set<std::string> drained = {};  // an operator has drained them, or given them 0 %
    std::int64_t split = 0;              // as in DesiredService
    std::size_t digest = 0;              // of the response; 0: unknown
};

struct PollingSink {
    std::string name;
    std::string service;
};

class PollingSinks {
public:
    static constexpr bool has_no_problems = true;

    using Report = std::function<void(const std::string& sink, SinkReport)>;

    PollingSinks(boost::asio::io_context& io,
                 Report report,
                 std::chrono::seconds patience = std::chrono::minutes(1))
        : io_(io), report_(std::move(report)), patience_(patience) {}

    void asked(const PollingSink& sink, std::uint64_t version);  // that it has
    void changed(const std::string& service, SinkAnswer newest);
    void answered(const PollingSink& sink, std::uint64_t version);  // with the newest
    void stop() { services_.clear(); }

private:
    struct Known {
        explicit Known(boost::asio::io_context& io) : silence(io) {}

        boost::asio::steady_timer silence;
        std::uint64_t version = 0;
        std::optional<SinkAnswer> applied = {};  // that version, if it is known
        SinkAnswer answered = {};
        std::optional<SinkReport> reported = {};
    };
    struct Service {
        SinkAnswer newest = {};
        std::map<std::string, Known> sinks = {};
    };

    void forget(const PollingSink& sink);
    void report(const PollingSink& sink, const SinkAnswer& newest, Known& known);

    boost::asio::io_context& io_;
    Report report_;
    std::chrono::seconds patience_;
    std::map<std::string, Service> services_;
    std::size_t count_ = 0;  // of all sinks
};

}  // namespace agent::sinks
