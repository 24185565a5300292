// Tested by: tests/system/main_job_test.py
// The znodes of Registrations, and what the agent adds to them: drains, problems, its own checks.
#include "agent/base/model/tag_check.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "agent/discovery/registry/local_services_file.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace agent::registry {
namespace {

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

}  // namespace

Check closed_port_check(const ServiceDefinition& service, const SeenPort& seen) {
    return failed_check(reach_check_prefix,
                        seen.has_just_closed ? just_closed_name : closed_name,
                        service.id,
                        fmt::format("{} {} since {:%F %T} UTC",
                                    no_listener_output,
                                    service.port,
                                    fmt::gmtime(seen.closed_ms / 1000)));
}

// ---- what the agent adds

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

void Registrations::set_drained(const std::string& service_id, std::optional<TimedDrain> drain) {
    if (drained_.find(service_id) == drain) return;
    changes_.keys.insert(to_key(recent_drain_key, service_id));
    has_recent_drains_ = true;
    drain_service(service_id, std::move(drain));
}

void Registrations::list_drains() {
    if (std::exchange(has_recent_drains_, false)) changes_.keys.insert(std::string(drained_key));
}

void Registrations::drain_service(const std::string& id, std::optional<TimedDrain> drain) {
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

void Registrations::set_kept_out(std::map<std::string, std::string> reasons) {
    std::map<std::string, std::string> changed;
    std::ranges::set_symmetric_difference(
        reasons, kept_out_, std::inserter(changed, changed.end()));
    for (const auto& [id, reason] : changed) touch_owner(id);
    kept_out_ = std::move(reasons);
}

void Registrations::set_withheld_tags(WithheldTags tags) {
    WithheldTags changed;
    std::ranges::set_symmetric_difference(
        tags, withheld_tags_, std::inserter(changed, changed.end()));
    for (const auto& [id, tag] : changed) touch_owner(id);
    withheld_tags_ = std::move(tags);
}

// A tag that no check decides is never withheld.
void Registrations::apply_checks(const std::vector<Check>& checks,
                                 ServiceDefinition& service) const {
    apply_tag_checks(checks, service.tags);
    for (const auto& [check, status] : checks)
        if (!check.tag.empty() && withheld_tags_.contains({service.id, fold_case(check.tag)}))
            std::erase(service.tags, check.tag);
}

void Registrations::set_seen_port(const std::string& id, SeenPort seen) {
    auto service = services_.at(id);
    if (service.seen_port == seen) return;
    const auto saved = encode(service, std::nullopt);
    const auto before = std::exchange(service.seen_port, seen);
    // A program that registers at its start may listen only much later.
    const bool warms_up = seen.was_open && !before.was_open && !service.warm_at.empty();
    if (warms_up) service.warm_at.clear();
    services_.put(id, service);
    if (encode(service, std::nullopt) != saved) changes_.keys.insert(to_key(service_key, id));
    if (before.closed_ms != seen.closed_ms || before.has_just_closed != seen.has_just_closed ||
        before.has_expired != seen.has_expired || warms_up)
        touch_owner(id);
}

void Registrations::drain_node() {
    const auto drain = drained_.host ? std::optional<Drain>(drained_.host) : shutdown_;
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
    for (const auto& [id, service] : services_) changes_.paths.insert(path_of(service));
}

void Registrations::refresh_node_checks() {
    node_.checks.clear();
    for (const auto& id : checks_of("")) node_.checks.push_back(checks_.at(id));
}

void Registrations::follow_warm_up(LocalService service) {
    const auto id = service.definition.id;
    auto [warm_at, step] = review_warm_up(
        service.warm_at, instance(service), node_, service.seen_port.was_open, boot_clock_());
    warming_.erase(id);
    if (step) warming_.emplace(id, *step);
    if (warm_at == service.warm_at) return;
    service.warm_at = std::move(warm_at);
    services_.put(id, service);
    changes_.keys.insert(to_key(service_key, id));
}

void Registrations::raise_weights() {
    const auto now = boot_clock_().time;
    for (const auto& [id, step] : warming_)
        if (step.until <= now) touch_owner(id);
}

std::optional<std::chrono::milliseconds> Registrations::time_to_next_weight() const {
    if (warming_.empty()) return std::nullopt;
    auto first = host::BootTime::max();
    for (const auto& [id, step] : warming_) first = std::min(first, step.until);
    return first - std::min(first, boot_clock_().time);
}

// ---- znodes

// Every sign of a restart also changes the instance's znode.
Changes Registrations::take_changes() {
    if (has_warm_ups_) {
        for (const auto& path : changes_.paths)
            if (auto service = find_service_at(path)) follow_warm_up(std::move(*service));
    }
    return std::exchange(changes_, {});
}

std::string Registrations::path_of(const LocalService& service) const {
    return instance_path(service.definition.name, service.definition.id, node_.name);
}

std::optional<LocalService> Registrations::find_service_at(std::string_view path) const {
    const auto name = path.substr(path.rfind('/') + 1);
    const auto id = read_component(name.substr(0, name.rfind('@')));
    auto service = id ? services_.get(*id) : std::nullopt;
    if (service && path_of(*service) != path) service.reset();
    return service;
}

LocalService Registrations::with_current_tags(LocalService service) const {
    if (service.overridden_tags) service.definition.tags = *service.overridden_tags;
    std::vector<Check> checks;
    for (const auto& id : checks_of(service.definition.id)) checks.push_back(checks_.at(id));
    apply_checks(checks, service.definition);
    return service;
}

InstanceRecord Registrations::instance(LocalService service) const {
    InstanceRecord record;
    record.service = std::move(service.definition);
    record.node = node_.name;
    record.node_address = node_.address;
    record.datacenter = node_.datacenter;
    record.registered_ms = service.registered_ms;
    record.drain = drained_.find(record.service.id);
    for (const auto& id : checks_of(record.service.id)) record.checks.push_back(checks_.at(id));
    if (service.overridden_tags) record.service.tags = std::move(*service.overridden_tags);
    apply_checks(record.checks, record.service);
    if (auto reason = find_reason(awaiting_files_, record.service); !reason.empty())
        record.checks.push_back(
            failed_check("_service_files:", "Files", record.service.id, std::move(reason)));
    if (const auto found = unreachable_.find(record.service.id); found != unreachable_.end())
        record.checks.push_back(found->second);
    else if (service.seen_port.closed_ms != 0)
        record.checks.push_back(closed_port_check(record.service, service.seen_port));
    if (const auto found = kept_out_.find(record.service.id); found != kept_out_.end())
        record.checks.push_back(
            failed_check(flap_check_prefix, "Flapping", record.service.id, found->second));
    if (const auto found = warming_.find(record.service.id); found != warming_.end())
        record.warm_up_percent = found->second.percent;
    return record;
}

Health Registrations::service_health(const std::string& id) const {
    return aggregate(instance(services_.at(id)), &node_);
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

std::string Registrations::farewell(bool host_stays_up) const {
    auto leaving = for_others(node_);
    leaving.leaving = true;
    leaving.stays_up = host_stays_up && !node_.drain;
    return encode(leaving);
}

std::optional<std::string> Registrations::znode(const std::string& path) {
    stale_outputs_.erase(path);
    if (path == own_path()) {
        for (const auto& check : node_.checks) mark_published(check.definition.id);
        return encode(for_others(node_));
    }
    auto service = find_service_at(path);
    if (!service) return std::nullopt;
    for (const auto& id : checks_of(service->definition.id)) mark_published(id);
    if (service->seen_port.has_expired) return std::nullopt;
    return encode(for_others(instance(std::move(*service))), &node_);
}

void Registrations::mark_published(const std::string& check_id) {
    if (!published_.contains(check_id)) return;
    forget_published(check_id);
    changes_.keys.insert(to_key(check_key, check_id));
}

}  // namespace agent::registry
