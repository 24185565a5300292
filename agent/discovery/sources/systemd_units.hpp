#pragma once
// Registers the services of systemd's units, and keeps systemd checks current.
//
// Fed by:  systemd, through Units; the files of its units; the configuration.
// Read by: Agent, which passes the orders to the registrar.
// Thread:  agent.
// Holds:   all decisions are made in FollowedUnits.

#include "agent/base/host/network.hpp"
#include "agent/base/host/systemd.hpp"
#include "agent/discovery/sources/followed_units.hpp"
#include "coord/base/backoff.hpp"
#include "coord/base/loop.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace agent::sources {

class SystemdUnits {
public:
    using Carry = std::function<void(const UnitOrders& orders)>;

    SystemdUnits(boost::asio::io_context& io,
                 host::Systemd& systemd,
                 const host::Network& network,
                 Carry carry);

    // `registered`: the services that a previous process has registered for units, until `saved`.
    void start(const std::vector<ServiceDefinition>& registered,
               std::chrono::steady_clock::time_point saved);
    void stop();
    // The services of the configuration that have a unit.
    void set_rules(std::vector<ServiceDefinition> rules, bool are_all);
    void set_checks(const std::vector<Check>& checks);
    void hold(const std::string& name, bool is_held);
    [[nodiscard]] const host::Unit* find(const std::string& name) const {
        return followed_.find(name);
    }
    [[nodiscard]] const FollowedUnits& followed() const { return followed_; }
    [[nodiscard]] bool is_shutting_down() const { return units_->is_shutting_down(); }

private:
    void load(const host::Unit& unit);
    void carry_out();
    void look_for_ports();

    const host::Network& network_;
    Carry carry_;
    FollowedUnits followed_;
    const std::unique_ptr<host::Units> units_;
    std::map<std::string, std::string> without_port_;  // units, and their control groups
    std::map<std::string, std::string> with_port_;     // the same: their ports have settled
    std::vector<host::Listener> listeners_;    // of the host, when those were last looked at
    std::set<std::string> without_container_;  // units whose container opens no port yet
    // Between looks for ports.
    coord::Backoff backoff_{std::chrono::milliseconds(25), std::chrono::seconds(1)};
    coord::Loop looking_;
};

}  // namespace agent::sources
