#include "agent/base/host/known_units.hpp"

#include <utility>
#include <vector>

namespace agent::host {
namespace {

bool has_ended(const Unit& unit) {
    return unit.active_state == "inactive" || unit.active_state == "failed";
}

}  // namespace

// Questions about the last list may fail now, so it cannot be completed.
void KnownUnits::await_list() {
    awaits_list_ = true;
    is_listing_ = false;
}

void KnownUnits::take_list(const std::set<std::string>& names) {
    std::vector<std::string> missing;
    for (const auto& [name, unit] : units_) {
        if (!names.contains(name)) missing.push_back(name);
    }
    for (const auto& name : missing) unload(name);
    awaits_list_ = false;
    is_listing_ = true;
}

void KnownUnits::take_answer(Unit unit) {
    unloaded_.erase(unit.name);
    loaded_.insert(unit.name);
    auto& known = units_[unit.name];
    unit.was_stopped = known.was_stopped && unit.active_state == "failed";
    known = std::move(unit);
}

bool KnownUnits::take_change(Unit unit) {
    changed_.insert(unit.name);
    auto& known = units_[unit.name];
    const bool ends_by_itself = has_ended(unit) && !has_ended(known) && !unit.has_job;
    unit.may_restart = ends_by_itself || (known.may_restart && has_ended(unit));
    unit.was_stopped = known.was_stopped && unit.active_state == "failed";
    known = std::move(unit);
    return ends_by_itself;
}

// A start that fails has a job, too, but only a stop is "done" if it leaves the unit failed.
// try-restart of a failed unit is "done" as well, but its job is not the unit's.
void KnownUnits::take_job_end(const std::string& name, std::string_view result) {
    const auto found = units_.find(name);
    if (found == units_.end() || !found->second.has_job) return;
    found->second.was_stopped = result == "done" && found->second.active_state == "failed";
}

void KnownUnits::take_removal(const std::string& name) {
    if (!awaits_list_) unload(name);
}

const Unit* KnownUnits::find(const std::string& name) const {
    const auto found = units_.find(name);
    return found == units_.end() ? nullptr : &found->second;
}

bool KnownUnits::report(const UnitReports& reports, bool has_open_questions) {
    const bool is_all_listed = is_listing_ && !has_open_questions;
    if (unloaded_.empty() && loaded_.empty() && changed_.empty() && !is_all_listed) return false;
    for (const auto& name : std::exchange(unloaded_, {})) reports.unloaded(name);
    const auto fresh = std::exchange(loaded_, {});
    for (const auto& name : fresh) {
        if (const auto* unit = find(name)) reports.loaded(*unit);
    }
    for (const auto& name : std::exchange(changed_, {})) {
        const auto* unit = find(name);
        if (unit != nullptr && !fresh.contains(name)) reports.changed(*unit);
    }
    if (is_all_listed) {
        is_listing_ = false;
        reports.listed();
    }
    reports.settled();
    return is_all_listed;
}

void KnownUnits::unload(const std::string& name) {
    if (units_.erase(name) > 0) unloaded_.insert(name);
}

}  // namespace agent::host
