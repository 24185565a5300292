#include "agent/discovery/sources/declared_services.hpp"

#include "agent/base/config/module_sections.hpp"
#include "agent/base/config/services.hpp"
#include "agent/base/config/spelling.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/log.hpp"

#include <algorithm>
#include <utility>

namespace agent::sources {
namespace {

// Returns why a repair cannot run this action; empty if it can.
std::string find_action_fault(const std::string& action,
                              const std::vector<config::RepairCommand>& commands) {
    if (const auto repair = config::check_module_of("repair"); repair.failed()) return repair.why();
    if (action == config::restart_action) return {};
    auto fault = config::find_repair_fault(action, commands);
    if (fault.empty() || config::nearest(action, {config::restart_action}).empty()) return fault;
    return "unknown action \"" + action + "\": did you mean \"restart\"?";
}

}  // namespace

DeclaredServices::DeclaredServices(boost::asio::io_context& io,
                                   host::Systemd& systemd,
                                   const host::Network& network,
                                   registry::Registrar& registrar,
                                   DeclaredServicesOptions options)
    : io_(io),
      network_(network),
      registrar_(registrar),
      options_(std::move(options)),
      directory_(
          io,
          options_.directory,
          [this](const auto&) {
              coord::spawn(io_, "apply files", [this]() -> coord::Task<void> { co_await apply(); });
          },
          options_.scripts),
      units_(io, systemd, network, [this](const auto& orders) { carry_out(orders); }) {}

void DeclaredServices::configure(config::ServicesFile configured,
                                 std::vector<config::RepairCommand> commands) {
    configured_ = std::move(configured);
    commands_ = std::move(commands);
}

void DeclaredServices::start() {
    directory_.start();
    // Units may be reported before apply() runs. Without its rule, a unit would lose its service.
    take_declarations();
    std::vector<ServiceDefinition> registered;
    for (const auto& [id, service] : registrar_.services()) {
        if (service.source == Source::unit) registered.push_back(service.definition);
    }
    units_.start(registered, registrar_.saved_at());
}

void DeclaredServices::stop() {
    directory_.stop();
    units_.stop();
}

void DeclaredServices::update_checks(const std::set<std::string>& ids) {
    bool has_changed = false;
    for (const auto& id : ids) {
        const auto check = registrar_.checks().get(id);
        if (check && check->definition.kind == CheckKind::systemd) {
            unit_checks_.insert(id);
            has_changed = true;
        } else if (unit_checks_.erase(id) > 0) {
            has_changed = true;
        }
    }
    if (!has_changed) return;
    std::vector<Check> checks;
    for (const auto& id : unit_checks_) checks.push_back(registrar_.checks().at(id));
    units_.set_checks(checks);
}

std::string DeclaredServices::find_declaration(const std::string& id) const {
    auto file = directory_.find_file(id);
    return file.empty() ? "the configuration" : file;
}

std::vector<config::Repairable> DeclaredServices::list_repairables() const {
    auto all = units_.followed().list_repairables(repairs_);
    all.insert(all.end(), repairables_.begin(), repairables_.end());
    return all;
}

config::ServicesFile DeclaredServices::take_declarations() {
    const auto& in_files = directory_.declared();
    auto services = configured_.services;
    services.insert(services.end(), in_files.services.begin(), in_files.services.end());
    auto checks = configured_.node_checks;
    checks.insert(checks.end(), in_files.node_checks.begin(), in_files.node_checks.end());
    const config::ServicesById by_id(services);
    std::erase_if(checks, [&](const auto& check) { return by_id.attach(check); });
    awaited_.clear();
    for (const auto& check : checks) awaited_.insert(check.service_id);
    repairs_ = configured_.repairs;
    repairs_.insert(repairs_.end(), in_files.repairs.begin(), in_files.repairs.end());
    repairables_.clear();
    if (!repairs_.empty()) repairables_ = config::list_repairables({services, checks, repairs_});
    const auto of_units = std::stable_partition(
        services.begin(), services.end(), [](const auto& service) { return service.unit.empty(); });
    units_.set_rules({of_units, services.end()}, directory_.is_whole());
    services.erase(of_units, services.end());
    return {std::move(services), std::move(checks)};
}

coord::Task<std::string> DeclaredServices::apply() {
    auto rest = take_declarations();
    // The services that a broken file declared before this start are unknown, so nothing is deregistered.
    const auto undeclared =
        directory_.is_whole() ? registry::Undeclared::removed : registry::Undeclared::kept;
    const auto verdict = co_await registrar_.apply_config(
        std::move(rest.services), std::move(rest.node_checks), undeclared);
    auto faults = find_repair_faults();
    file_fault_ = faults.substr(0, faults.find('\n'));
    if (!faults.empty()) coord::logger("agent").warn("a repair cannot run: {}", file_fault_);
    const bool is_refused = verdict && verdict->kind != registry::Rejection::Kind::unavailable;
    unapplied_ = is_refused ? verdict->message : "";
    for (const auto& fault : unit_faults_) faults += coord::printable(fault) + "\n";
    if (!verdict) co_return directory_.find_errors() + faults;
    coord::logger("agent").warn("declared in files, but not applied: {}", verdict->message);
    co_return directory_.find_errors() + faults + coord::printable(verdict->message);
}

Problems DeclaredServices::problems() const {
    auto all = directory_.problems();
    add_problems(all, units_.followed().problems());
    if (!unapplied_.empty())
        all.push_back({.name = "declaration_refused",
                       .text = "declared in files, but not applied: " + unapplied_,
                       .next_here = "roster reload"});
    for (const auto& [id, problem] : unregistered_) all.push_back(problem);
    auto faults = unit_faults_;
    if (!file_fault_.empty()) faults.insert(file_fault_);
    for (const auto& fault : faults)
        all.push_back({"repair_refused", "a repair cannot run: " + fault, Severity::soon, fault});
    return all;
}

// The files of services.d are read without the commands, which are in roster.toml.
std::string DeclaredServices::find_repair_faults() const {
    std::string faults;
    for (const auto& rule : directory_.declared().repairs) {
        const auto fault = find_action_fault(rule.action, commands_);
        if (fault.empty()) continue;
        const auto file = directory_.find_file(rule.service);
        const auto place = file.empty() ? "check " + rule.check : file;
        faults += coord::printable(place + ": " + fault) + "\n";
    }
    return faults;
}

void DeclaredServices::check_unit_repairs() {
    const auto before = std::exchange(unit_faults_, {});
    for (const auto& one : units_.followed().list_repairables({})) {
        for (const auto& rule : one.rules) {
            const auto fault = find_action_fault(rule.action, commands_);
            if (!fault.empty()) unit_faults_.insert(one.unit + ": Repair=: " + fault);
        }
    }
    for (const auto& fault : unit_faults_)
        if (!before.contains(fault)) coord::logger("agent").warn("a repair cannot run: {}", fault);
}

void DeclaredServices::tell_starts(const UnitOrders& orders) {
    using Clock = std::chrono::steady_clock;
    if (!options_.started) return;
    for (const auto& [id, started_us] : orders.started)
        options_.started(id, Clock::time_point(std::chrono::microseconds(started_us)));
    std::optional<std::set<std::uint16_t>> open;
    for (const auto& service : orders.to_register) {
        if (orders.started.contains(service.id)) continue;
        const auto known = registrar_.services().get(service.id);
        if (known && (known->source == Source::config ||
                      (known->source == Source::unit && known->definition.port == service.port)))
            continue;
        if (!open) {
            auto ports = network_.open_ports();
            open = ports ? std::move(*ports) : std::set<std::uint16_t>();
        }
        if (!open->contains(service.port)) options_.started(service.id, Clock::now());
    }
}

void DeclaredServices::carry_out(const UnitOrders& orders) {
    check_unit_repairs();
    tell_starts(orders);
    // Without logind, the registrar does not know of a shutdown.
    const std::string otherwise = units_.is_shutting_down() ? "its host was shut down" : "";
    for (const auto& id : orders.to_deregister) {
        const auto failed = orders.failures.find(id);
        const auto failure = failed == orders.failures.end() ? otherwise : failed->second;
        unregistered_.erase(id);
        // It looks at the registrar only now, because an earlier order may still be waiting.
        coord::spawn(io_, "deregister unit", [this, id, failure]() -> coord::Task<void> {
            const auto known = registrar_.services().find(id);
            if (known == registrar_.services().end() || known->second.source != Source::unit)
                co_return;
            if (!failure.empty()) registrar_.report_failure(id, failure);
            co_await registrar_.withdraw_service(id);
        });
    }
    for (const auto& service : orders.to_register)
        coord::spawn(io_, "register unit", register_unit(service));
    for (const auto& [check, status] : orders.statuses) {
        registrar_.set_check_status(check, status);
        options_.reported(check, status);
    }
}

coord::Task<void> DeclaredServices::register_unit(ServiceDefinition service) {
    const auto id = service.id;
    const auto unit = service.unit;
    unregistered_.erase(id);
    const auto known = registrar_.services().find(id);
    const bool is_configured =
        known != registrar_.services().end() && known->second.source == Source::config;
    std::string why = "a service of the configuration has this id";
    if (!is_configured) {
        const auto refused =
            co_await registrar_.register_service(std::move(service), Source::unit, true);
        if (!refused && awaited_.contains(id)) co_await apply();  // adds its checks from files
        if (!refused || refused->kind == registry::Rejection::Kind::unavailable) co_return;
        why = refused->message;
    }
    unregistered_[id] = {.name = "declaration_refused",
                         .text = "service \"" + id + "\" of " + unit + " is not registered: " + why,
                         .severity = is_configured ? Severity::notice : Severity::problem,
                         .about = id};
    coord::logger("agent.units")
        .error("service not registered unit={} id={} why=\"{}\"", unit, id, why);
}

}  // namespace agent::sources
