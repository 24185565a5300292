// Tested by: tests/system/main_job_test.py
// The checks of Registrations: their definitions, their status and their time to live.
#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/base/model/tag_check.hpp"
#include "agent/base/model/unit_transition.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "agent/discovery/registry/local_services_file.hpp"

#include <algorithm>
#include <utility>

namespace agent::registry {
namespace {

Rejection unknown_check(const std::string& id) {
    return {Rejection::Kind::not_found,
            "Unknown check ID \"" + id +
                "\". Ensure that the check ID is passed, not the check name."};
}

}  // namespace

Verdict Registrations::put_check(CheckDefinition check, Source source, std::int64_t now_ms) {
    if (check.id.empty()) check.id = check.name;
    check.source = source;
    if (auto wrong = validate(check); !wrong.empty())
        return Rejection{Rejection::Kind::invalid, std::move(wrong)};
    if (!check.service_id.empty() && !services_.contains(check.service_id))
        return Rejection{Rejection::Kind::not_found,
                         "ServiceID \"" + check.service_id + "\" does not exist"};
    const auto siblings = checks_of(check.service_id);
    if (!std::ranges::binary_search(siblings, check.id) &&
        siblings.size() >= checks_per_service_max)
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
    auto known = checks_.get(id);
    if (known && known->definition == check) return;
    const bool moves = known && known->definition.service_id != check.service_id;
    if (moves) detach(known->definition);
    if (!known || moves) attach(check);
    restart_ttl(check, now_ms);
    auto status = first_status(check);
    if (known && known->definition.tag == check.tag) status = known->status;
    output_bytes_ += status.output.size() - (known ? known->status.output.size() : 0);
    if (known && known->status != status) forget_published(id);
    const Check stored{std::move(check), std::move(status)};
    checks_.put(id, stored);
    changes_.checks.insert(id);
    changes_.keys.insert(to_key(check_key, id));
    touch_owner(stored.definition.service_id);
}

void Registrations::attach(const CheckDefinition& check) {
    auto ids = checks_of(check.service_id);
    ids.insert(std::ranges::lower_bound(ids, check.id), check.id);
    checks_of_.put(check.service_id, ids);
    if (const auto service = services_.get(check.service_id)) count(service->owner, 0, 1);
}

void Registrations::detach(const CheckDefinition& check) {
    auto ids = checks_of(check.service_id);
    std::erase(ids, check.id);
    if (ids.empty())
        checks_of_.erase(check.service_id);
    else
        checks_of_.put(check.service_id, ids);
    if (const auto service = services_.get(check.service_id)) count(service->owner, 0, -1);
    touch_owner(check.service_id);
}

std::vector<std::string> Registrations::checks_of(const std::string& service_id) const {
    return checks_of_.get(service_id).value_or(std::vector<std::string>());
}

void Registrations::restart_ttl(const std::string& check_id, std::int64_t now_ms) {
    restart_ttl(checks_.at(check_id).definition, now_ms);
}

void Registrations::restart_ttl(const CheckDefinition& check, std::int64_t now_ms) {
    if (check.kind != CheckKind::ttl) {
        ttl_since_.erase(check.id);
        return;
    }
    ttl_since_[check.id] = {now_ms, boot_clock_()};
    changes_.keys.insert(to_key(check_key, check.id));
}

// A report from before the boot says nothing about the program that runs now.
std::chrono::milliseconds Registrations::ttl_left(const std::string& check_id,
                                                  std::int64_t now_ms) const {
    const auto ttl = checks_.at(check_id).definition.ttl;
    const auto since = ttl_since_.find(check_id);
    if (since == ttl_since_.end()) return ttl;
    const host::SavedTime now{now_ms, boot_clock_()};
    if (since->second.is_of_earlier_boot(now)) return {};
    return ttl - std::min(since->second.age_at(now), ttl);
}

Verdict Registrations::remove_check(const std::string& id) {
    if (!checks_.contains(id)) return unknown_check(id);
    erase_check(id);
    return {};
}

void Registrations::erase_check(const std::string& id) {
    const auto check = checks_.at(id);
    output_bytes_ -= check.status.output.size();
    checks_.erase(id);
    ttl_since_.erase(id);
    forget_published(id);
    detach(check.definition);
    changes_.checks.insert(id);
    changes_.keys.insert(to_key(check_key, id));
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
}

void Registrations::forget_published(const std::string& check_id) {
    const auto found = published_.find(check_id);
    if (found == published_.end()) return;
    output_bytes_ -= found->second.output.size();
    published_.erase(found);
}

Registrations::StatusChange Registrations::set_status(const std::string& id, CheckStatus status) {
    auto found = checks_.get(id);
    if (!found) return StatusChange::none;
    auto& check = *found;
    const bool flipped = would_flip(check, status.health);
    status = shown_status(check.definition, std::move(status));
    shorten(status.output, check.status.output.size());
    if (check.status == status) return StatusChange::none;
    // Other hosts take a transition for planned work, so they must learn how it has ended.
    const bool is_first =
        check.status.output.empty() || (is_unit_in_transition(check.definition, check.status) &&
                                        !is_unit_in_transition(check.definition, status));
    output_bytes_ += status.output.size();
    std::swap(check.status, status);
    checks_.put(id, check);
    output_bytes_ -= status.output.size();
    if (!published_.contains(id)) {
        status.output = valid_utf8(status.output, output_bytes_published_max);
        output_bytes_ += status.output.size();
        published_.emplace(id, std::move(status));
    }
    const auto& owner = check.definition.service_id;
    if (flipped || is_first || check.definition.kind == CheckKind::container) {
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

}  // namespace agent::registry
