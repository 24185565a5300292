#pragma once
// Keeps an instance out of the answers while its clients could not reach it.
//
// Fed by:  the kernel's list of TCP listeners, up to ten times a second; its UDP sockets and addresses,
//          every two seconds; DeclaredServices, when a unit starts.
// Read by: Registrar, which gives the instance a critical check with the reason.
// Thread:  agent.
// Holds:   an instance that was seen listening here is out while it does not: see ClosedPorts. Any
//          other is not out if it accepts a connection at its published address, whatever the list
//          says: NAT leads there. After its unit has started, or its host has booted, an instance is
//          out until it listens and each of its checks has a new result. If its port has never been
//          seen open, it is out for `patience` only, and is a problem then: NAT may work for other
//          hosts alone.
// Fails:   while the kernel gives no list, all verdicts stay, and that is a problem.

#include "agent/base/host/clocks.hpp"
#include "agent/base/host/network.hpp"
#include "agent/base/host/prober.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/checks/closed_ports.hpp"
#include "agent/discovery/checks/reach.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "coord/base/async.hpp"
#include "coord/base/loop.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace agent::checks {

struct ReachWatchOptions {
    const host::Clocks& clocks;
    const host::Network& network;
    host::Prober& prober;
    std::function<std::vector<std::string>()> lost_addresses;
    bool watches_listeners = true;
    std::chrono::milliseconds patience{60'000};
};

class ReachWatch {
public:
    using Time = std::chrono::steady_clock::time_point;

    ReachWatch(boost::asio::io_context& io,
               registry::Registrar& registrar,
               CheckRunner& runner,
               ReachWatchOptions options);

    void start();
    void stop();
    // Call it before the check of the unit passes. The service need not be registered yet.
    void unit_started(const std::string& service_id, Time since);
    void publish(const catalog::Publication& publication);
    [[nodiscard]] Problems problems() const;

private:
    struct Start {
        Time since;       // of the unit
        std::string why;  // it is still out
    };
    struct Attempt {
        Time at;
        bool is_accepted = false;
    };

    void read_tcp_listeners();
    void read_other_ways();
    void index_listeners();
    void watch_listeners();
    void review_ports();
    void look();
    coord::Task<void> try_suspects(coord::Loop::Run run);
    void
    judge_suspect(const std::string& id, const Reach& reach, std::uint16_t port, bool is_accepted);
    [[nodiscard]] bool is_unit_active(const std::string& id) const;
    void examine(const registry::LocalService& local);
    void examine_all();
    void examine_registered();
    void look_again();
    // Returns null if the kernel gives no list.
    const HostNetwork* network();
    coord::Task<bool> accepts(net::HostPort at);
    void follow_first_start(const std::string& id);
    coord::Task<void> follow_start(coord::Loop::Run run, std::string id, Time since);
    coord::Task<std::string> find_listener_fault(std::string id, bool is_patient);
    coord::Task<std::string> find_old_result(std::string id, Time since);
    void tell(const std::string& id);

    boost::asio::io_context& io_;
    registry::Registrar& registrar_;
    CheckRunner& runner_;
    const ReachWatchOptions options_;
    const bool is_on_loopback_;  // the address of this host
    std::vector<host::Listener> tcp_;
    std::vector<host::Listener> udp_;
    ClosedPorts::Moment tcp_read_;
    coord::Error tcp_error_;  // of the last reading
    coord::Error udp_error_;
    HostNetwork network_;
    Time network_read_;
    ClosedPorts closed_ports_;
    bool is_review_due_ = true;  // the network has changed
    // Ids of the services that have been registered since the last review, and since the last look.
    std::set<std::string> unreviewed_;
    std::set<std::string> unexamined_;
    Time all_due_;                       // the next look at all services; max() during one
    std::set<std::uint16_t> seen_open_;  // ports of services
    Time started_;
    std::set<std::string> from_earlier_boot_;  // services that have not listened since the boot
    // By service id.
    std::map<std::string, Start> starts_;
    std::map<std::string, std::string> faults_;
    std::set<std::string> silent_;           // they are answered, but nothing listens
    std::map<std::string, Reach> suspects_;  // those that this look has not tried yet
    // By fault: of this look, and of the last one.
    std::map<std::string, Attempt> attempts_;
    std::map<std::string, Attempt> earlier_attempts_;
    Problems on_loopback_;
    std::set<std::string> distant_hosts_;  // a few; only while this host publishes loopback
    std::size_t probers_ = 0;              // running try_suspects()
    coord::Loop looking_{io_, "reach", {}, [this] { look(); }};
    coord::Loop watching_{io_, "listeners", {}, [this] { watch_listeners(); }};
};

}  // namespace agent::checks
