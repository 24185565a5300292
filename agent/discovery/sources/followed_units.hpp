#pragma once
// Decides which services the units of this host offer, and what systemd checks say.
//
// Fed by:  SystemdUnits, with what systemd reports.
// Read by: SystemdUnits, which carries out the orders.
// Thread:  any; it uses no bus, no files and no clock.
// Holds:   a service is registered when its unit becomes active. While the unit starts, stops or
//          has failed, its systemd check is critical and says why. It is deregistered when the unit
//          is gone, or inactive and not about to start. An id belongs to one unit. A unit with
//          `docker run` is active even while it pulls the image, so its service is not registered
//          before its port is open. A port that was found stays for as long as the unit runs, and
//          is preferred in its next run. Rules and checks may name a unit by an alias.

#include "agent/base/config/repairs.hpp"
#include "agent/base/config/unit_file.hpp"
#include "agent/base/host/unit.hpp"
#include "agent/base/model/service.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace agent::sources {

struct UnitOrders {
    std::vector<ServiceDefinition> to_register;
    std::set<std::string> to_deregister;          // ids
    std::map<std::string, std::string> failures;  // by id: why those of failed units go
    std::map<std::string, CheckStatus> statuses;  // by check id
    std::set<std::string> without_port;           // units whose port must be found
    std::set<std::string> without_container;      // units whose container must open a port
    std::vector<std::string> complaints;
    std::map<std::string, std::uint64_t> started;  // by service id: Unit::started_us
};

class FollowedUnits {
public:
    // Takes a service that a previous process of the agent has registered for a unit.
    void restore(const ServiceDefinition& service);
    // That process has seen all starts up to this time, and none that came later.
    void set_followed_until(std::uint64_t monotonic_us) { followed_until_us_ = monotonic_us; }
    // The services of the configuration that have a unit, or a pattern of units. `are_all` is false
    // while a file has been invalid since the start: it may declare what was restored.
    void set_rules(std::vector<ServiceDefinition> rules, bool are_all = true);
    void set_checks(const std::vector<Check>& checks);

    // `declared` comes from the unit's own files. If these have an error, their previous
    // declaration stays valid.
    void load(const host::Unit& unit, config::UnitDeclaration declared);
    void change(const host::Unit& unit);
    void unload(const std::string& name);
    // While repair restarts a unit, its services stay, although it is inactive or gone for a moment.
    void hold(const std::string& name, bool is_held);
    // As last reported, by any of its names; null: not loaded.
    [[nodiscard]] const host::Unit* find(const std::string& name) const;
    // The services of loaded units that may be repaired, also those that are not registered.
    // `repairs` are those of the rules.
    [[nodiscard]] std::vector<config::Repairable>
    list_repairables(const std::vector<config::RepairRule>& repairs) const;
    // Call it when all existing units have been loaded.
    void listed();
    // Takes the ports on which the unit listens now. Returns false if they must soon be looked up
    // again. After that, call it whenever they may have changed, as long as needs_ports().
    bool take_ports(const std::string& name, const std::set<std::uint16_t>& ports);
    [[nodiscard]] bool needs_ports(const std::string& name) const;
    // The same for a unit with a container. Takes all ports that are open on this host.
    bool take_open_ports(const std::string& name, const std::set<std::uint16_t>& ports);

    UnitOrders take_orders();
    [[nodiscard]] Problems problems() const;

private:
    struct Followed {
        std::optional<host::Unit> unit;             // none: not loaded
        std::optional<ServiceDefinition> declared;  // by its files
        std::vector<config::RepairRule> repairs;    // by its files
        std::vector<ServiceDefinition> registered;  // since it became active
        std::set<std::string> ids;                  // of its services
        std::set<std::string>
            restored;  // those of them whose declaration was not seen since the start
        std::map<std::string, std::uint16_t> restored_ports;  // by id
        std::uint32_t failures = 0;
        std::string failure;        // since it was last active; empty: it has not failed
        std::string complaint;      // the last one
        std::string refusal;        // why its files are not in use
        std::string clash;          // why it cannot have an id
        std::string no_port;        // why its port is not known
        std::string doubt;          // why the port that was found may be the wrong one
        std::string drain_remover;  // the file that removes the drain from its ExecStop=

        bool needs_ports = false;       // a service has the port on which the unit listens
        bool has_settled = false;       // its ports, since it became active
        bool lacks_port = false;        // of a service
        std::uint16_t port = 0;         // as found
        std::set<std::uint16_t> ports;  // as last seen
        int looks = 0;                  // for its port, since it became active

        bool lacks_container = false;        // of a service
        std::set<std::uint16_t> open_ports;  // of its container, as last seen
    };

    void refresh(const std::string& name);
    void refresh_checks(const std::string& name);
    void choose_port(const std::string& name, Followed& followed);
    void remember_port(const std::string& name, std::uint16_t port);
    [[nodiscard]] CheckStatus status_of(const std::string& name) const;
    void offer(const std::string& name, Followed& followed);
    // Another unit that is registered with the service's address and port; empty: none.
    [[nodiscard]] std::string offerer_of(const ServiceDefinition& service,
                                         const std::string& except) const;
    void withdraw(Followed& followed, const std::set<std::string>& kept);
    void complain(Followed& followed, std::string complaint);
    [[nodiscard]] std::vector<ServiceDefinition> services_of(const std::string& name,
                                                             const Followed& followed) const;

    bool is_listed_ = false;  // before, a unit that was not reported is unknown, not gone
    std::uint64_t followed_until_us_ = 0;
    std::vector<ServiceDefinition> rules_;
    bool has_all_rules_ = true;
    std::map<std::string, Followed> units_;
    std::map<std::string, std::set<std::string>> checks_;   // ids by unit
    std::map<std::string, std::set<std::string>> checked_;  // ids of their services, by unit
    std::map<std::string, std::string> owners_;             // units by service id
    std::map<std::string, std::uint16_t> last_ports_;       // by unit: as found in its last run
    std::multiset<std::string> held_;                       // units
    bool is_id_free_ = false;                               // since the last orders
    UnitOrders orders_;
};

}  // namespace agent::sources
