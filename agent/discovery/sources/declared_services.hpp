#pragma once
// Registers the services that this host's files and systemd units declare.
//
// Fed by:  roster.toml, through configure(); ServicesDir; SystemdUnits.
// Read by: Registrar; CheckRunner, with the states of units.
// Thread:  agent.
// Holds:   a service of the configuration takes precedence over a unit's with the same id.
// Fails:   what the registrar refuses is logged, and stays as it was.

#include "agent/base/config/settings/repair.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/sources/services_dir.hpp"
#include "agent/discovery/sources/systemd_units.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <filesystem>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::sources {

struct DeclaredServicesOptions {
    std::filesystem::path directory;  // services.d
    config::Scripts scripts = config::Scripts::allowed;
    // Called with the state of a unit that is a check.
    std::function<void(const std::string& check_id, const CheckStatus& status)> reported;
    // Called when the unit of a service has become active, before its check passes. Also when a unit
    // that runs gets a service, or another port, and does not listen there yet.
    std::function<void(const std::string& id, std::chrono::steady_clock::time_point since)>
        started = {};
};

class DeclaredServices {
public:
    DeclaredServices(boost::asio::io_context& io,
                     host::Systemd& systemd,
                     const host::Network& network,
                     registry::Registrar& registrar,
                     DeclaredServicesOptions options);

    // Sets what roster.toml declares. Call apply() then.
    void configure(config::ServicesFile configured,
                   std::vector<config::RepairCommand> commands = {});
    // Registers everything that files declare: the registrar finds the difference. Returns what is
    // wrong with the files, and what was refused.
    coord::Task<std::string> apply();
    // Takes the ids of the registrar's checks that have changed.
    void update_checks(const std::set<std::string>& ids);

    // Call it after the registrar's, which knows the units of an earlier process.
    void start();
    void reload() { directory_.reload(); }
    void stop();

    // The file that declares the service with this id, or "the configuration".
    [[nodiscard]] std::string find_declaration(const std::string& id) const;
    // A unit as systemd last reported it; null: it is not loaded.
    [[nodiscard]] const host::Unit* find_unit(const std::string& name) const {
        return units_.find(name);
    }
    // See FollowedUnits::hold().
    void hold_unit(const std::string& name, bool is_held) { units_.hold(name, is_held); }
    // Everything for which files or units allow a repair.
    [[nodiscard]] std::vector<config::Repairable> list_repairables() const;
    [[nodiscard]] Problems problems() const;

private:
    // Sets the rules for units and repairs. Returns the services without a unit, and the checks.
    config::ServicesFile take_declarations();
    [[nodiscard]] std::string find_repair_faults() const;
    void check_unit_repairs();
    void tell_starts(const UnitOrders& orders);
    void carry_out(const UnitOrders& orders);
    coord::Task<void> register_unit(ServiceDefinition service);

    boost::asio::io_context& io_;
    const host::Network& network_;
    registry::Registrar& registrar_;
    const DeclaredServicesOptions options_;
    config::ServicesFile configured_;              // by roster.toml
    std::vector<config::RepairCommand> commands_;  // of roster.toml
    std::vector<config::RepairRule> repairs_;      // of that and services.d
    std::vector<config::Repairable> repairables_;  // of both, but not of units
    std::set<std::string> unit_faults_;            // in the Repair= of loaded units
    std::set<std::string> awaited_;  // services that checks name, but no file declares
    std::string file_fault_;         // the first in the repairs of files
    std::string unapplied_;          // why the registrar has refused what files declare
    std::map<std::string, Problem> unregistered_;  // the same for units, by service id
    std::set<std::string> unit_checks_;            // ids of systemd checks
    ServicesDir directory_;
    SystemdUnits units_;
};

}  // namespace agent::sources
