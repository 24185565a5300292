#include "agent/discovery/registry/local_services.hpp"

#include "agent/base/model/addresses.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/base/model/record_json.hpp"
#include "agent/base/model/unit_transition.hpp"
#include "agent/discovery/registry/local_services_file.hpp"
#include "agent/discovery/registry/recent_drains.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <stdexcept>
#include <utility>

namespace agent::registry {

namespace {

Rejection invalid(std::string message) { return {Rejection::Kind::invalid, std::move(message)}; }

Rejection unknown_service(const std::string& id) {
    return {Rejection::Kind::not_found,
            "Unknown service ID \"" + id +
                "\". Ensure that the service ID is passed, not the service name."};
}

Rejection unknown_check(const std::string& id) {
    return {Rejection::Kind::not_found,
            "Unknown check ID \"" + id +
                "\". Ensure that the check ID is passed, not the check name."};
}

Rejection over_limit(std::string_view what, std::size_t max) {
    return {Rejection::Kind::limit,
            "too many " + std::string(what) + " on this agent (limit: " + std::to_string(max) +
                ")"};
}

// Empty if the service does not wait.
std::string find_reason(const std::map<std::string, std::string>& reasons,
                        const ServiceDefinition& service) {
    auto found = reasons.find(service.id);
    if (found == reasons.end()) found = reasons.find(service.name);
    return found == reasons.end() ? std::string() : found->second;
}

Check failed_check(std::string_view prefix,
                   std::string_view name,
                   const std::string& service_id,
                   std::string reason) {
    Check check;
    check.definition.id = std::string(prefix) + service_id;
    check.definition.name = name;
    check.definition.service_id = service_id;
    check.status = {Health::critical, std::move(reason)};
    return check;
}

std::string address_and_port(const ServiceDefinition& service) {
    return fmt::format("{} {}", service.address, service.port);
}

Check closed_port_check(const LocalService& service) {
    const auto& seen = service.seen_port;
    return failed_check(reach_check_prefix,
                        seen.has_just_closed ? just_closed_name : closed_name,
                        service.definition.id,
                        fmt::format("nothing listens on port {} since {:%F %T} UTC",
                                    service.definition.port,
                                    fmt::gmtime(seen.closed_ms / 1000)));
}

// Collects why entries of the configuration were rejected, one line each.
class Refusals {
public:
    // Returns whether the entry was refused.
    bool add(const char* noun, const std::string& id, const Verdict& verdict) {
        constexpr std::size_t told_max = 20;
        if (!verdict) return false;
        if (!all_) all_ = Rejection{verdict->kind, ""};
        if (++count_ <= told_max)
            all_->message += (count_ == 1 ? "" : "\n") + std::string(noun) + " \"" + id +
                             "\": " + verdict->message;
        else if (count_ == told_max + 1)
            all_->message += "\nand others";
        return true;
    }
    [[nodiscard]] const Verdict& verdict() const { return all_; }

private:
    Verdict all_;
    std::size_t count_ = 0;
};

}  // namespace

Registrations::Registrations(NodeRecord node,
                             std::size_t services_max,
                             std::size_t checks_max,
                             Outputs outputs)
    : node_(std::move(node)),
      services_max_(services_max),
      checks_max_(checks_max),
      outputs_(outputs) {
    assert(!node_.name.empty());
    touch_node();
}

// ---- services

Verdict Registrations::put_service(ServiceDefinition service,
                                   Source source,
                                   bool replace_checks,
                                   std::int64_t now_ms) {
    mend_addresses(service);
    complete(service);
    for (auto& check : service.checks) check.source = source;
    if (auto refused = refuse_service(service, replace_checks)) return refused;
    auto checks = std::exchange(service.checks, {});
    const auto id = service.id;
    store_service(std::move(service), source, now_ms);
    if (replace_checks) {
        for (const auto& old : std::set<std::string>(checks_of(id))) {
            const auto is_kept = [&](const CheckDefinition& check) { return check.id == old; };
            if (std::none_of(checks.begin(), checks.end(), is_kept)) erase_check(old);
        }
    }
    for (auto& check : checks) store_check(std::move(check), now_ms);
    return {};
}

Verdict Registrations::refuse_service(const ServiceDefinition& service, bool replace) const {
    if (auto wrong = validate(service); !wrong.empty()) return invalid(std::move(wrong));
    if (!services_.contains(service.id) && services_.size() >= services_max_)
        return over_limit("services", services_max_);
    if (!has_room_for(service))
        return Rejection{Rejection::Kind::limit,
                         "too many services on this agent: " + std::string(coord::session_is_full)};
    auto ids = replace ? std::set<std::string>{} : checks_of(service.id);
    std::size_t added = 0;
    for (const auto& check : service.checks) {
        ids.insert(check.id);
        if (!checks_.contains(check.id)) ++added;
    }
    if (ids.size() > checks_per_service_max)
        return invalid("Validation failed: a service may have at most 64 checks");
    if (checks_.size() + added > checks_max_) return over_limit("checks", checks_max_);
    return {};
}

bool Registrations::has_room_for(const ServiceDefinition& service) const {
    if (!room_.is_limited()) return true;
    const auto bytes = instance_path(service.name, service.id, node_.name).size();
    const auto known = services_.find(service.id);
    if (known == services_.end()) return room_.holds(services_.size() + 1, path_bytes_ + bytes);
    const auto before = path_of(known->second).size();
    return bytes <= before || room_.holds(services_.size(), path_bytes_ + bytes - before);
}

Verdict Registrations::refuse_check(const CheckDefinition& check) const {
    if (auto wrong = validate(check); !wrong.empty()) return invalid(std::move(wrong));
    return {};
}

void Registrations::store_service(ServiceDefinition service, Source source, std::int64_t now_ms) {
    auto [found, is_new] = services_.try_emplace(service.id);
    auto& [id, local] = *found;
    if (is_new) local.registered_ms = now_ms;
    if (is_new) count(id, 1, 0);
    const bool is_same = !is_new && local.definition == service && local.source == source;
    if (!is_same || source == Source::api) renew(local, service, now_ms);
    if (is_same) return;
    if (!is_new && local.definition.name != service.name) leave(path_of(local));
    local.definition = std::move(service);
    local.source = source;
    const auto path = path_of(local);
    if (service_at_.insert_or_assign(path, id).second) path_bytes_ += path.size();
    confirm_gone(path);  // It should exist after all.
    changes_.keys.insert(to_key(service_key, id));
    touch_owner(id);
}

// A program may register before it listens, also when it restarts.
void Registrations::renew(LocalService& local,
                          const ServiceDefinition& service,
                          std::int64_t now_ms) {
    const auto& before = local.definition;
    if (before.address != service.address || before.port != service.port) {
        const auto restart = restarting_.extract(service.id);
        local.seen_port = {};
        if (restart && restart.mapped() == address_and_port(service))
            local.seen_port = {.was_open = true, .closed_ms = now_ms, .has_just_closed = true};
    }
    local.seen_port.has_expired = false;
    local.seen_port.renewed_ms = service.ephemeral ? now_ms : 0;
    if (service.ephemeral) changes_.keys.insert(to_key(service_key, service.id));
}

Verdict Registrations::refuse_user(const ServiceDefinition& service, const Owner& owner) const {
    const auto found = usage_.find(owner.user);
    if (found == usage_.end() || owner.user.empty() || owner.user == "0") return {};
    const auto& usage = found->second;
    const auto is_new = [&](const auto& check) { return !checks_.contains(check.id); };
    const auto added = std::count_if(service.checks.begin(), service.checks.end(), is_new);
    if (!services_.contains(service.id) && services_.size() + usage.services >= services_max_)
        return over_limit("services of this user", usage.services);
    if (added > 0 && checks_.size() + usage.checks + static_cast<std::size_t>(added) > checks_max_)
        return over_limit("checks of this user", usage.checks);
    return {};
}

void Registrations::count(const std::string& service_id,
                          std::ptrdiff_t services,
                          std::ptrdiff_t checks) {
    const auto service = services_.find(service_id);
    if (service == services_.end()) return;  // It is a check of the node.
    const auto usage = usage_.try_emplace(service->second.owner.user).first;
    usage->second.services += static_cast<std::size_t>(services);
    usage->second.checks += static_cast<std::size_t>(checks);
    if (usage->second.services == 0) usage_.erase(usage);
}

void Registrations::set_owner(const std::string& id, Owner owner) {
    auto& service = services_.at(id);
    if (service.owner == owner) return;
    const auto checks = static_cast<std::ptrdiff_t>(checks_of(id).size());
    count(id, -1, -checks);
    service.owner = std::move(owner);
    count(id, 1, checks);
    changes_.keys.insert(to_key(service_key, id));
}

Verdict Registrations::remove_service(const std::string& id) {
    if (!services_.contains(id)) return unknown_service(id);
    erase_service(id);
    return {};
}

void Registrations::erase_service(const std::string& id) {
    for (const auto& check : std::set<std::string>(checks_of(id))) erase_check(check);
    const auto found = services_.find(id);
    leave(path_of(found->second));
    count(id, -1, 0);
    services_.erase(found);
    changes_.keys.insert(to_key(service_key, id));
}

// The file keeps the path until the removal is confirmed. If the agent restarts within the session,
// the znode may still exist.
void Registrations::leave(const std::string& path) {
    path_bytes_ -= service_at_.erase(path) * path.size();
    stale_outputs_.erase(path);
    leaving_.insert(path);
    changes_.keys.insert(to_key(leaving_key, path));
    changes_.paths.insert(path);
}

void Registrations::confirm_gone(const std::string& path) {
    if (leaving_.erase(path) > 0) changes_.keys.insert(to_key(leaving_key, path));
}

// ---- checks

Verdict Registrations::put_check(CheckDefinition check, Source source, std::int64_t now_ms) {
    if (check.id.empty()) check.id = check.name;
    check.source = source;
    if (auto refused = refuse_check(check)) return refused;
    if (!check.service_id.empty() && !services_.contains(check.service_id))
        return Rejection{Rejection::Kind::not_found,
                         "ServiceID \"" + check.service_id + "\" does not exist"};
    const auto& siblings = checks_of(check.service_id);
    if (!siblings.contains(check.id) && siblings.size() >= checks_per_service_max)
        return over_limit("checks of one service", checks_per_service_max);
    if (!checks_.contains(check.id) && checks_.size() >= checks_max_)
        return over_limit("checks", checks_max_);
    if (const auto service = services_.find(check.service_id); service != services_.end()) {
        ServiceDefinition more;
        more.id = check.service_id;
        more.checks.push_back(check);
        if (auto refused = refuse_user(more, service->second.owner)) return refused;
    }
    store_check(std::move(check), now_ms);
    return {};
}

void Registrations::store_check(CheckDefinition check, std::int64_t now_ms) {
    const auto id = check.id;
    auto [found, is_new] = checks_.try_emplace(id);
    auto& [definition, status] = found->second;
    if (is_new) status.health = check.initial_status.value_or(Health::critical);
    if (!is_new && definition == check) return;
    const bool moves = !is_new && definition.service_id != check.service_id;
    if (moves) {
        checks_of_[definition.service_id].erase(id);
        count(definition.service_id, 0, -1);
        touch_owner(definition.service_id);
    }
    if (is_new || moves) count(check.service_id, 0, 1);
    definition = std::move(check);
    checks_of_[definition.service_id].insert(id);
    changes_.checks = true;
    changes_.keys.insert(to_key(check_key, id));
    restart_ttl(id, now_ms);
    touch_owner(definition.service_id);
}

void Registrations::restart_ttl(const std::string& check_id, std::int64_t now_ms) {
    ttl_since_.erase(check_id);
    if (checks_.at(check_id).definition.kind != CheckKind::ttl) return;
    ttl_since_[check_id] = now_ms;
    changes_.keys.insert(to_key(check_key, check_id));
}

// The clock may have been set back in the meantime.
std::chrono::milliseconds Registrations::ttl_left(const std::string& check_id,
                                                  std::int64_t now_ms) const {
    const auto& ttl = checks_.at(check_id).definition.ttl;
    const auto since = ttl_since_.find(check_id);
    if (since == ttl_since_.end() || since->second > now_ms) return ttl;
    const std::chrono::milliseconds passed(now_ms - since->second);
    return passed < ttl ? ttl - passed : std::chrono::milliseconds(0);
}

Verdict Registrations::remove_check(const std::string& id) {
    if (!checks_.contains(id)) return unknown_check(id);
    erase_check(id);
    return {};
}

void Registrations::erase_check(const std::string& id) {
    const auto found = checks_.find(id);
    const auto owner = found->second.definition.service_id;
    output_bytes_ -= found->second.status.output.size();
    checks_.erase(found);
    ttl_since_.erase(id);
    count(owner, 0, -1);
    forget_published(id);
    const auto siblings = checks_of_.find(owner);
    siblings->second.erase(id);
    if (siblings->second.empty()) checks_of_.erase(siblings);
    changes_.checks = true;
    changes_.keys.insert(to_key(check_key, id));
    touch_owner(owner);
}

// `replaced`: the size of the output that this one replaces.
void Registrations::shorten(std::string& output, std::size_t replaced) const {
    constexpr std::size_t shortest = 128;
    for (const auto bytes_max : {output_bytes_kept_max, output_bytes_published_max, shortest}) {
        output.resize(std::min(output.size(), bytes_max));
        const bool is_long = output.size() > output_bytes_published_max;
        const auto room = is_long ? kept_outputs_bytes_max / 2 : kept_outputs_bytes_max;
        if (output_bytes_ - replaced + output.size() <= room) break;
    }
    output.shrink_to_fit();
}

void Registrations::forget_published(const std::string& check_id) {
    const auto found = published_.find(check_id);
    if (found == published_.end()) return;
    output_bytes_ -= found->second.output.size();
    published_.erase(found);
}

Registrations::StatusChange Registrations::set_status(const std::string& id, CheckStatus status) {
    const auto found = checks_.find(id);
    if (found == checks_.end()) return StatusChange::none;
    auto& check = found->second;
    shorten(status.output, check.status.output.size());
    if (check.status == status) return StatusChange::none;
    const bool flipped = check.status.health != status.health;
    // Other hosts take a transition for planned work, so they must learn how it has ended.
    const bool is_first =
        check.status.output.empty() || (is_unit_in_transition(check.definition, check.status) &&
                                        !is_unit_in_transition(check.definition, status));
    output_bytes_ += status.output.size();
    std::swap(check.status, status);
    output_bytes_ -= status.output.size();
    if (!published_.contains(id)) {
        status.output = valid_utf8(status.output, output_bytes_published_max);
        output_bytes_ += status.output.size();
        published_.emplace(id, std::move(status));
    }
    const auto& owner = check.definition.service_id;
    if (flipped || is_first) {
        touch_owner(owner);
        return flipped ? StatusChange::health : StatusChange::first_output;
    }
    if (owner.empty()) refresh_node_checks();
    stale_outputs_.insert(owner.empty() ? own_path() : path_of(services_.at(owner)));
    return StatusChange::output;
}

std::set<std::string> Registrations::take_stale_outputs() {
    return std::exchange(stale_outputs_, {});
}

// ---- the node

void Registrations::set_drained(const Drained& drained) {
    const auto changed = drained_.differences(drained);
    const bool is_host_changed = drained_.host != drained.host;
    if (changed.empty() && !is_host_changed) return;
    changes_.keys.insert(std::string(drained_key));
    if (is_host_changed) changes_.keys.insert(std::string(node_key));
    drained_.host = drained.host;
    drain_node();
    for (const auto& id : changed) drain_service(id, drained.find(id));
}

void Registrations::set_drained(const std::string& service_id, std::optional<Drain> drain) {
    if (drained_.find(service_id) == drain) return;
    changes_.keys.insert(to_key(recent_drain_key, service_id));
    has_recent_drains_ = true;
    drain_service(service_id, std::move(drain));
}

void Registrations::list_drains() {
    if (std::exchange(has_recent_drains_, false)) changes_.keys.insert(std::string(drained_key));
}

void Registrations::drain_service(const std::string& id, std::optional<Drain> drain) {
    drained_.set(id, std::move(drain));
    if (services_.contains(id)) changes_.keys.insert(to_key(service_key, id));
    touch_owner(id);
}

void Registrations::set_shutdown(std::optional<Drain> drain) {
    shutdown_ = std::move(drain);
    drain_node();
}

// No instance's health depends on them.
void Registrations::set_problems(Problems problems, std::map<std::string, std::string> conditions) {
    if (problems == node_.problems && conditions == node_.conditions) return;
    node_.problems = std::move(problems);
    node_.conditions = std::move(conditions);
    changes_.paths.insert(own_path());
}

void Registrations::set_awaiting_files(std::map<std::string, std::string> reasons) {
    if (reasons == awaiting_files_) return;
    for (const auto& [id, local] : services_) {
        const auto& service = local.definition;
        if (find_reason(reasons, service) != find_reason(awaiting_files_, service)) touch_owner(id);
    }
    awaiting_files_ = std::move(reasons);
}

void Registrations::set_unreachable(const std::string& id,
                                    std::string reason,
                                    std::chrono::milliseconds start_period) {
    const bool is_reachable = reason.empty();
    auto check = failed_check(reach_check_prefix, "Reachable", id, std::move(reason));
    check.definition.start_period = start_period;
    const auto known = unreachable_.find(id);
    if (known == unreachable_.end() ? is_reachable : known->second == check) return;
    if (is_reachable)
        unreachable_.erase(known);
    else
        unreachable_[id] = std::move(check);
    touch_owner(id);
}

void Registrations::expect_restart(const std::string& id) {
    const auto found = services_.find(id);
    if (found == services_.end() || !found->second.seen_port.was_open) return;
    if (restarting_.size() >= services_max_) restarting_.clear();
    restarting_[id] = address_and_port(found->second.definition);
}

void Registrations::set_seen_port(const std::string& id, SeenPort seen) {
    auto& service = services_.at(id);
    const auto saved = encode(service, std::nullopt);
    const auto before = std::exchange(service.seen_port, seen);
    if (encode(service, std::nullopt) != saved) changes_.keys.insert(to_key(service_key, id));
    if (before.closed_ms != seen.closed_ms || before.has_just_closed != seen.has_just_closed ||
        before.has_expired != seen.has_expired)
        touch_owner(id);
}

void Registrations::move_from(const std::string& former) {
    for (const auto& [id, local] : services_) {
        if (local.source != Source::api) continue;
        auto service = local.definition;
        replace_address(service, former, node_.address);
        store_service(std::move(service), Source::api, local.registered_ms);
    }
    for (const auto& [id, known] : checks_) {
        if (known.definition.source != Source::api) continue;
        auto check = known.definition;
        replace_address(check, former, node_.address);
        store_check(std::move(check), 0);  // The time is for TTL checks, which do not change.
    }
}

void Registrations::drain_node() {
    const auto& drain = drained_.host ? drained_.host : shutdown_;
    if (std::exchange(node_.drain, drain) != drain) touch_node();
}

void Registrations::touch_owner(const std::string& service_id) {
    if (service_id.empty()) return touch_node();
    const auto found = services_.find(service_id);
    if (found != services_.end()) changes_.paths.insert(path_of(found->second));
}

// The node's health is part of the health of every instance on it.
void Registrations::touch_node() {
    refresh_node_checks();
    changes_.paths.insert(own_path());
    for (const auto& [path, id] : service_at_) changes_.paths.insert(path);
}

void Registrations::refresh_node_checks() {
    node_.checks.clear();
    for (const auto& id : checks_of("")) node_.checks.push_back(checks_.at(id));
}

// ---- configuration

Verdict Registrations::apply_config(std::vector<ServiceDefinition> services,
                                    std::vector<CheckDefinition> node_checks,
                                    std::int64_t now_ms,
                                    Undeclared undeclared) {
    Refusals refused;
    std::set<std::string> declared_services;
    std::set<std::string> declared_checks;
    std::erase_if(services, [&](ServiceDefinition& service) {
        mend_addresses(service);
        complete(service);
        declared_services.insert(service.id);
        const auto wrong = validate(service);
        if (!wrong.empty()) declared_checks.merge(std::set<std::string>(checks_of(service.id)));
        for (const auto& check : service.checks) declared_checks.insert(check.id);
        return refused.add("service", service.id, wrong.empty() ? Verdict() : invalid(wrong));
    });
    for (auto& check : node_checks) {
        if (check.id.empty()) check.id = check.name;
        declared_checks.insert(check.id);
    }
    if (undeclared == Undeclared::removed) forget_config(declared_services, declared_checks);

    for (auto& service : services) {
        const auto id = service.id;
        refused.add("service", id, put_service(std::move(service), Source::config, false, now_ms));
    }
    for (auto& check : node_checks) {
        const auto id = check.id;
        refused.add("check", id, put_check(std::move(check), Source::config, now_ms));
    }
    return refused.verdict();
}

void Registrations::forget_config(const std::set<std::string>& but_services,
                                  const std::set<std::string>& but_checks) {
    std::vector<std::string> gone;
    for (const auto& [id, local] : services_) {
        if (local.source == Source::config && !but_services.contains(id)) gone.push_back(id);
    }
    for (const auto& id : gone) erase_service(id);
    gone.clear();
    for (const auto& [id, check] : checks_) {
        if (check.definition.source == Source::config && !but_checks.contains(id))
            gone.push_back(id);
    }
    for (const auto& id : gone) erase_check(id);
}

// ---- znodes

Changes Registrations::take_changes() { return std::exchange(changes_, {}); }

std::string Registrations::path_of(const LocalService& service) const {
    return instance_path(service.definition.name, service.definition.id, node_.name);
}

const std::set<std::string>& Registrations::checks_of(const std::string& service_id) const {
    static const std::set<std::string> none;
    const auto found = checks_of_.find(service_id);
    return found == checks_of_.end() ? none : found->second;
}

InstanceRecord Registrations::instance(const LocalService& service) const {
    InstanceRecord record;
    record.service = service.definition;
    record.node = node_.name;
    record.node_address = node_.address;
    record.datacenter = node_.datacenter;
    record.registered_ms = service.registered_ms;
    record.drain = drained_.find(service.definition.id);
    for (const auto& id : checks_of(service.definition.id)) record.checks.push_back(checks_.at(id));
    if (auto reason = find_reason(awaiting_files_, service.definition); !reason.empty())
        record.checks.push_back(
            failed_check("_service_files:", "Files", record.service.id, std::move(reason)));
    if (const auto found = unreachable_.find(record.service.id); found != unreachable_.end())
        record.checks.push_back(found->second);
    else if (service.seen_port.closed_ms != 0)
        record.checks.push_back(closed_port_check(service));
    return record;
}

Health Registrations::service_health(const std::string& id) const {
    const auto found = services_.find(id);
    assert(found != services_.end());
    return aggregate(instance(found->second), &node_);
}

template <class Record>
Record Registrations::for_others(Record record) const {
    if (outputs_ == Outputs::whole) return record;
    for (auto& check : record.checks) {
        auto& output = check.status.output;
        output.resize(std::min(output.find('\n'), output.size()));
    }
    return record;
}

std::string Registrations::farewell() const {
    auto leaving = for_others(node_);
    leaving.leaving = true;
    return encode(leaving);
}

std::optional<std::string> Registrations::znode(const std::string& path) {
    stale_outputs_.erase(path);
    if (path == own_path()) {
        mark_published("");
        return encode(for_others(node_));
    }
    const auto found = service_at_.find(path);
    if (found == service_at_.end()) return std::nullopt;
    mark_published(found->second);
    const auto& service = services_.at(found->second);
    if (service.seen_port.has_expired) return std::nullopt;
    return encode(for_others(instance(service)), &node_);
}

void Registrations::mark_published(const std::string& service_id) {
    for (const auto& id : checks_of(service_id)) {
        if (!published_.contains(id)) continue;
        forget_published(id);
        changes_.keys.insert(to_key(check_key, id));
    }
}

}  // namespace agent::registry
