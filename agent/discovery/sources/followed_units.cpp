#include "agent/discovery/sources/followed_units.hpp"

#include "agent/base/config/unit_syntax.hpp"
#include "agent/base/model/shell_word.hpp"
#include "agent/base/model/unit_transition.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace agent::sources {
namespace {

bool is_active(const std::optional<host::Unit>& unit) {
    return unit && (unit->active_state == "active" || unit->active_state == "reloading" ||
                    unit->active_state == "refreshing");
}

// A restart passes through "inactive".
bool is_gone(const std::optional<host::Unit>& unit) {
    return !unit || (unit->active_state == "inactive" && !unit->has_job && !unit->may_restart);
}

bool has_failed(const host::Unit& unit) { return !unit.result.empty() && unit.result != "success"; }

// "failed: exit-code 3", "activating: signal 9", in systemd's words.
std::string describe(const host::Unit& unit) {
    if (unit.active_state == "inactive" && unit.has_job && !has_failed(unit)) return queued_output;
    auto text = unit.active_state;
    if (has_failed(unit))
        text += ": " + unit.result;
    else if (unit.awaits_restart)
        text += ": auto-restart";
    const bool has_status = unit.result == "exit-code" || unit.result == "signal";
    // The status is that of the main process. It is 0 if another command has failed.
    if (has_status && unit.exit_status != 0) text += " " + std::to_string(unit.exit_status);
    return text;
}

// Returns the service that a rule declares for the unit, if any. Its texts have the name that the
// rule uses for the unit.
std::optional<ServiceDefinition> instantiate(const ServiceDefinition& rule,
                                             const host::Unit& unit) {
    const auto name = config::match_unit(rule.unit, unit.name, unit.aliases);
    if (name.empty()) return std::nullopt;
    auto service = rule;
    const auto is_default = service.id == config::expand_specifiers("%N", service.unit);
    service.id = config::expand_specifiers(is_default ? "%N" : service.id, name);
    service.name = config::expand_specifiers(service.name, name);
    for (auto& tag : service.tags) tag = config::expand_specifiers(tag, name);
    for (auto& [key, value] : service.meta) value = config::expand_specifiers(value, name);
    // Each instance of a template needs its own checks.
    for (auto& check : service.checks) check.id.clear();
    service.unit = unit.name;
    return service;
}

bool is_of_empty_section(const ServiceDefinition& service) {
    return service == config::read_unit_files(service.unit, {{"", "[X-Roster]"}}).service;
}

std::vector<std::string> names_of(const host::Unit& unit) {
    auto names = unit.aliases;
    names.push_back(unit.name);
    return names;
}

CheckDefinition check_of(const std::string& service_id, const std::string& unit) {
    CheckDefinition check;
    check.id = "systemd:" + service_id;
    check.name = "Unit " + unit;
    check.kind = CheckKind::systemd;
    check.systemd = unit;
    check.initial_status = Health::passing;
    return check;
}

// For systemd, such a unit is active as soon as the command runs.
bool starts_container(const host::Unit& unit) {
    const bool tells_readiness = unit.type == "notify" || unit.type == "notify-reload" ||
                                 unit.type == "forking" || unit.type == "oneshot";
    const auto program = unit.program.substr(unit.program.rfind('/') + 1);
    return !tells_readiness &&
           (program.starts_with("docker") || program.starts_with("podman") || program == "nerdctl");
}

std::string
describe_clash(const std::string& id, const std::string& unit, const std::string& owner) {
    const auto service = "service \"" + id + "\" of " + unit;
    if (owner != unit)
        return service + " is not registered: " + owner + " has a service with this id";
    return service + " is declared twice with this id, so a file's declaration is not in use: " +
           "remove one from the files, or from the unit's [X-Roster]";
}

constexpr std::size_t last_ports_max = 1000;
constexpr int looks_before_complaint = 10;
constexpr int container_looks_before_complaint = 60;  // about a minute

std::string join(const std::set<std::uint16_t>& ports) {
    std::string text;
    for (const auto port : ports) text += (text.empty() ? "" : ", ") + std::to_string(port);
    return text;
}

std::string advise_port(const std::string& unit) {
    return "; set the port in its file, or with 'roster register --unit " + unit + " --port PORT'";
}

}  // namespace

// ---- what is reported

void FollowedUnits::restore(const ServiceDefinition& service) {
    auto& followed = units_[service.unit];
    followed.ids.insert(service.id);
    followed.restored.insert(service.id);
    followed.restored_ports[service.id] = service.port;
    followed.failure = "its unit " + service.unit + " ended while its agent was not running";
    followed.open_ports.insert(service.port);
    owners_[service.id] = service.unit;
}

void FollowedUnits::set_rules(std::vector<ServiceDefinition> rules, bool are_all) {
    rules_ = std::move(rules);
    has_all_rules_ = are_all;
    for (const auto& [name, followed] : units_) {
        if (followed.unit) refresh(name);
    }
}

void FollowedUnits::set_checks(const std::vector<Check>& checks) {
    const auto before = std::exchange(checks_, {});
    checked_.clear();
    for (const auto& [definition, status] : checks) {
        if (definition.kind != CheckKind::systemd) continue;
        checks_[definition.systemd].insert(definition.id);
        if (!definition.service_id.empty())
            checked_[definition.systemd].insert(definition.service_id);
    }
    for (const auto& [unit, ids] : checks_) {
        const auto known = before.find(unit);
        if (known == before.end() || known->second != ids) refresh_checks(unit);
    }
}

void FollowedUnits::load(const host::Unit& unit, config::UnitDeclaration declared) {
    auto& followed = units_[unit.name];
    followed.repairs = std::move(declared.repairs);
    followed.refusal = declared.fault;
    followed.drain_remover = std::move(declared.drain_remover);
    if (declared.fault.empty())
        followed.declared = std::move(declared.service);
    else
        complain(followed, std::move(declared.fault));
    change(unit);
}

void FollowedUnits::change(const host::Unit& unit) {
    auto& followed = units_[unit.name];
    const bool was_active = is_active(followed.unit);
    // A quick restart may be reported as one change.
    const bool is_other_run = was_active && followed.unit->started_us != unit.started_us;
    const bool is_news = followed.unit || is_listed_ || unit.started_us > followed_until_us_;
    followed.unit = unit;
    if (is_active(unit))
        followed.failure.clear();
    else if (has_failed(unit))
        followed.failure = "its unit " + unit.name + " failed: " + unit.result;
    if (was_active && (!is_active(unit) || is_other_run)) {
        // The next process may listen on another port.
        if (followed.needs_ports) remember_port(unit.name, followed.port);
        followed.has_settled = false;
        followed.doubt.clear();
        followed.registered.clear();
        followed.ports.clear();
        followed.open_ports.clear();
        followed.port = 0;
        followed.looks = 0;
        followed.no_port.clear();
        const bool is_told = has_failed(unit) && !followed.ids.empty();
        if (is_told && std::has_single_bit(++followed.failures)) {
            complain(followed,
                     unit.name + " is " + describe(unit) +
                         " (failures so far: " + std::to_string(followed.failures) + ")");
        }
    }
    refresh(unit.name);
    if (!is_news || !is_active(unit) || (was_active && !is_other_run)) return;
    for (const auto& id : followed.ids) orders_.started[id] = unit.started_us;
    for (const auto& name : names_of(unit)) {
        if (const auto checked = checked_.find(name); checked != checked_.end())
            for (const auto& id : checked->second) orders_.started[id] = unit.started_us;
    }
}

void FollowedUnits::unload(const std::string& name) {
    auto& followed = units_[name];
    if (followed.needs_ports) remember_port(name, followed.port);
    const auto unit = std::exchange(followed.unit, std::nullopt);
    refresh(name);
    if (unit)
        for (const auto& alias : unit->aliases) refresh_checks(alias);
    if (!held_.contains(name)) units_.erase(name);
}

void FollowedUnits::hold(const std::string& name, bool is_held) {
    if (is_held) {
        held_.insert(name);
        return;
    }
    held_.extract(name);
    if (find(name) == nullptr)
        unload(name);
    else
        refresh(name);
}

void FollowedUnits::listed() {
    is_listed_ = true;
    std::vector<std::string> gone;
    for (const auto& [name, followed] : units_) {
        if (!followed.unit) gone.push_back(name);
    }
    for (const auto& name : gone) unload(name);
    for (const auto& [name, ids] : checks_) refresh_checks(name);
}

bool FollowedUnits::take_ports(const std::string& name, const std::set<std::uint16_t>& ports) {
    const auto found = units_.find(name);
    if (found == units_.end() || !is_active(found->second.unit)) return true;
    auto& followed = found->second;
    // A program may open several ports, one after the other.
    const bool is_settled = ports == followed.ports && (!ports.empty() || followed.has_settled);
    followed.ports = ports;
    if (followed.looks <= looks_before_complaint) ++followed.looks;
    if (followed.looks == looks_before_complaint && ports.empty() && !followed.has_settled) {
        followed.no_port = name + " is not registered: it listens on no port" + advise_port(name);
        complain(followed, followed.no_port);
    }
    if (!is_settled) return false;
    choose_port(name, followed);
    refresh(name);
    return true;
}

bool FollowedUnits::needs_ports(const std::string& name) const {
    const auto found = units_.find(name);
    return found != units_.end() && is_active(found->second.unit) && found->second.needs_ports;
}

// A program that stops or reloads may close its ports in any order, so the one that is left proves
// nothing.
void FollowedUnits::choose_port(const std::string& name, Followed& followed) {
    auto others = followed.ports;
    const auto last = last_ports_.find(name);
    if (last != last_ports_.end() && others.contains(last->second))
        followed.port = last->second;
    else if (!followed.has_settled)
        followed.port = others.size() == 1 ? *others.begin() : 0;
    followed.has_settled = true;
    const bool is_open = others.erase(followed.port) > 0;
    followed.doubt.clear();
    if (others.empty()) return;
    if (followed.port == 0) {
        followed.no_port = name + " is not registered: it listens on the ports " + join(others) +
                           advise_port(name);
        return complain(followed, followed.no_port);
    }
    followed.doubt = name + " keeps the port " + std::to_string(followed.port) + ", but " +
                     (is_open ? "also" : "now") + " listens on " + join(others) + advise_port(name);
    complain(followed, followed.doubt);
}

void FollowedUnits::remember_port(const std::string& name, std::uint16_t port) {
    if (port == 0) return;
    if (last_ports_.size() >= last_ports_max && !last_ports_.contains(name))
        last_ports_.erase(last_ports_.begin());
    last_ports_[name] = port;
}

bool FollowedUnits::take_open_ports(const std::string& name, const std::set<std::uint16_t>& ports) {
    const auto found = units_.find(name);
    if (found == units_.end() || !is_active(found->second.unit)) return true;
    auto& followed = found->second;
    followed.open_ports = ports;
    refresh(name);
    if (followed.lacks_container && ++followed.looks == container_looks_before_complaint) {
        followed.no_port = name + " is not registered: its container has not opened the port yet";
        complain(followed, followed.no_port);
    }
    return !followed.lacks_container;
}

UnitOrders FollowedUnits::take_orders() {
    // Another unit may be waiting for an id that is free now.
    if (std::exchange(is_id_free_, false)) {
        for (auto& [name, followed] : units_)
            if (is_active(followed.unit)) offer(name, followed);
    }
    return std::exchange(orders_, {});
}

// ---- what follows

void FollowedUnits::refresh(const std::string& name) {
    auto& followed = units_[name];
    if (is_active(followed.unit)) {
        offer(name, followed);
    } else if (!held_.contains(name)) {
        // A unit that has failed or restarts keeps the services that are still declared.
        std::set<std::string> kept;
        if (!is_gone(followed.unit))
            for (const auto& service : services_of(name, followed)) kept.insert(service.id);
        if (is_gone(followed.unit) && !followed.failure.empty())
            for (const auto& id : followed.ids) orders_.failures[id] = followed.failure;
        withdraw(followed, kept);
    }
    refresh_checks(name);
    if (followed.unit)
        for (const auto& alias : followed.unit->aliases) refresh_checks(alias);
}

void FollowedUnits::refresh_checks(const std::string& name) {
    const auto checks = checks_.find(name);
    if (checks == checks_.end()) return;
    const auto* unit = find(name);
    if (unit == nullptr && !is_listed_) return;
    for (const auto& id : checks->second)
        orders_.statuses[id] = status_of(unit == nullptr ? name : unit->name);
}

const host::Unit* FollowedUnits::find(const std::string& name) const {
    const auto found = units_.find(name);
    if (found != units_.end() && found->second.unit) return &*found->second.unit;
    for (const auto& [id, followed] : units_)
        if (followed.unit && std::ranges::count(followed.unit->aliases, name) > 0)
            return &*followed.unit;
    return nullptr;
}

std::vector<config::Repairable>
FollowedUnits::list_repairables(const std::vector<config::RepairRule>& repairs) const {
    std::vector<config::Repairable> all;
    const auto add = [&](const auto& declared, ServiceDefinition service, const auto& rules) {
        service.checks.push_back(check_of(service.id, service.unit));
        if (auto found = config::find_repairable(declared, std::move(service), rules))
            all.push_back(std::move(*found));
    };
    for (const auto& [name, followed] : units_) {
        if (!followed.unit) continue;
        if (followed.declared && !followed.repairs.empty())
            add(*followed.declared, *followed.declared, followed.repairs);
        if (repairs.empty()) continue;
        for (const auto& rule : rules_)
            if (auto service = instantiate(rule, *followed.unit))
                add(rule, std::move(*service), repairs);
    }
    return all;
}

CheckStatus FollowedUnits::status_of(const std::string& name) const {
    const auto found = units_.find(name);
    if (found == units_.end() || !found->second.unit) return {Health::critical, "not loaded"};
    const auto& followed = found->second;
    if (!is_active(followed.unit)) return {Health::critical, describe(*followed.unit)};
    if (followed.lacks_port) return {Health::critical, "active, but its port is not known yet"};
    if (followed.lacks_container)
        return {Health::critical, "active, but its container has not opened the port yet"};
    return {Health::passing, {}};
}

std::vector<ServiceDefinition> FollowedUnits::services_of(const std::string& name,
                                                          const Followed& followed) const {
    std::vector<ServiceDefinition> services;
    if (!followed.unit) return services;
    for (const auto& rule : rules_)
        if (auto service = instantiate(rule, *followed.unit))
            services.push_back(std::move(*service));
    // An empty section gives way to a file: `roster register --unit` may have come first.
    const auto& own = followed.declared;
    if (own && (std::ranges::count(services, own->id, &ServiceDefinition::id) == 0 ||
                !is_of_empty_section(*own)))
        services.insert(services.begin(), *own);
    for (auto& service : services) service.checks.push_back(check_of(service.id, name));
    return services;
}

void FollowedUnits::offer(const std::string& name, Followed& followed) {
    std::set<std::string> ids;
    std::vector<ServiceDefinition> complete;
    followed.clash.clear();
    followed.lacks_port = false;
    followed.lacks_container = false;
    const bool awaits_container = starts_container(*followed.unit);
    const bool needed_ports = std::exchange(followed.needs_ports, false);
    for (auto& service : services_of(name, followed)) {
        const auto [owner, is_new] = owners_.emplace(service.id, name);
        if (owner->second != name || !ids.insert(service.id).second) {
            followed.clash = describe_clash(service.id, name, owner->second);
            complain(followed, followed.clash);
            continue;
        }
        followed.needs_ports = followed.needs_ports || service.port == 0;
        // Another service of the unit may have a port that was declared, not found.
        if (const auto known = followed.restored_ports.extract(service.id);
            known && service.port == 0 && !followed.has_settled) {
            followed.port = known.mapped();
            remember_port(name, followed.port);
        }
        if (service.port == 0) service.port = followed.port;
        const auto other = offerer_of(service, name);
        if (!other.empty()) {
            complain(followed,
                     "service \"" + service.id + "\" of " + name + " has port " +
                         std::to_string(service.port) + ", like " + other +
                         ": one of them may be wrong");
        }
        if (service.port == 0)
            followed.lacks_port = true;
        else if (awaits_container && !followed.open_ports.contains(service.port))
            followed.lacks_container = true;
        else
            complete.push_back(std::move(service));
    }
    if (followed.lacks_container) orders_.without_container.insert(name);
    if (followed.needs_ports && (followed.looks == 0 || !needed_ports))
        orders_.without_port.insert(name);
    withdraw(followed, ids);
    followed.ids.merge(ids);
    if (complete == followed.registered) return;
    followed.registered = complete;
    std::move(complete.begin(), complete.end(), std::back_inserter(orders_.to_register));
}

std::string FollowedUnits::offerer_of(const ServiceDefinition& service,
                                      const std::string& except) const {
    const auto is_same = [&](const ServiceDefinition& other) {
        return other.port == service.port && other.address == service.address;
    };
    for (const auto& [name, followed] : units_) {
        if (name != except && std::ranges::any_of(followed.registered, is_same)) return name;
    }
    return {};
}

void FollowedUnits::withdraw(Followed& followed, const std::set<std::string>& kept) {
    const bool may_be_declared =
        !is_gone(followed.unit) && (!has_all_rules_ || !followed.refusal.empty());
    for (const auto& id : std::exchange(followed.ids, {})) {
        if (kept.contains(id) || !may_be_declared) followed.restored.erase(id);
        if (kept.contains(id) || followed.restored.contains(id)) {
            followed.ids.insert(id);
            continue;
        }
        std::erase_if(followed.registered, [&](const auto& one) { return one.id == id; });
        orders_.to_deregister.insert(id);
        owners_.erase(id);
        is_id_free_ = true;
    }
}

// A unit that does not run would offer nothing anyway. One without any port may still be starting.
Problems FollowedUnits::problems() const {
    Problems all;
    for (const auto& entry : units_) {
        const auto& followed = entry.second;
        const auto add = [&](const char* kind, const std::string& text, bool is_harmful) {
            if (text.empty()) return;
            all.push_back({.name = kind,
                           .text = text,
                           .severity = is_harmful ? Severity::problem : Severity::notice,
                           .about = entry.first,
                           .next_here = "systemctl cat " + shell_word(entry.first)});
        };
        add("unit_refused", followed.refusal, is_active(followed.unit));
        if (!is_active(followed.unit)) continue;
        add("unit_id_taken", followed.clash, true);
        if (followed.needs_ports) add("unit_port_doubtful", followed.doubt, false);
        if (!followed.ids.empty() && !followed.drain_remover.empty())
            add("unit_without_drain",
                entry.first + " will stop without a drain: the empty ExecStop= in " +
                    followed.drain_remover + " removes it",
                false);
        if (followed.lacks_port || followed.lacks_container)
            add("unit_without_port",
                followed.no_port,
                followed.lacks_port && !followed.ports.empty());
    }
    return all;
}

void FollowedUnits::complain(Followed& followed, std::string complaint) {
    if (complaint == followed.complaint) return;
    followed.complaint = complaint;
    orders_.complaints.push_back(std::move(complaint));
}

}  // namespace agent::sources
