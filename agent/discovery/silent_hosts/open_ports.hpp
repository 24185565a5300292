#pragma once
// Finds out, while hosts are well, at which of their ports they answer this witness. Without that, the
// silence of a host might as well be a firewall.
//
// Fed by:  SilentHostWatch, with the hosts that come, go or get an instance; the catalog, for ports.
// Read by: SilentHostWatch.
// Thread:  agent.
// Holds:   it tries 100 new hosts a second, and all of them again every minute, but only ten a second.

#include "agent/base/host/prober.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "coord/base/loop.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace agent::silent_hosts {

// The kernel would repeat a lost packet only after a second.
inline constexpr std::chrono::milliseconds knock_timeout{500};

// Returns a few addresses and ports of the host and its instances; none if it has no instance, or
// shares this host's kernel.
std::vector<net::HostPort> list_places(const catalog::Catalog& catalog, const std::string& host);

class OpenPorts {
public:
    struct Reached {
        net::HostPort place;
        bool has_refused = false;
        bool has_failed = false;  // at the last try, which may have been during a fault
    };

    OpenPorts(boost::asio::io_context& io, const catalog::Catalog& catalog, host::Prober& prober);

    void start();
    void stop();  // It forgets everything.

    void try_soon(const std::string& host);  // unless it has accepted a connection
    void forget(const std::string& host);
    // Null if the host has not answered.
    [[nodiscard]] const Reached* find(const std::string& host) const;
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const { return metrics_.read(); }

private:
    void try_next();
    void try_all_again();
    coord::Task<void> try_host(std::string host, coord::Loop::Run run);

    boost::asio::io_context& io_;
    const catalog::Catalog& catalog_;
    host::Prober& prober_;
    std::map<std::string, Reached> open_;
    std::set<std::string> new_;
    std::vector<std::string> again_;
    coord::MetricSet metrics_;
    coord::Gauge reached_{
        metrics_,
        "roster_witness_hosts_reached",
        "Hosts whose silence this agent could confirm. Only a few agents are such witnesses."};
    coord::Loop trying_;
    coord::Loop repeating_;
};

}  // namespace agent::silent_hosts
