#include "agent/discovery/checks/check_state.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace agent::checks {

CheckState::CheckState(const CheckDefinition& definition, CheckStatus status, Time now)
    : successes_needed_(std::max(1, definition.success_before_passing)),
      failures_to_warning_(definition.failures_before_warning),
      failures_to_critical_(std::max(1, definition.failures_before_critical)),
      deregister_after_(definition.deregister_critical_after),
      start_over_(now + definition.start_period),
      status_(std::move(status)),
      output_hash_(std::hash<std::string>{}(status_.output)),
      has_run_(!status_.output.empty()) {
    if (failures_to_warning_ <= 0) failures_to_warning_ = failures_to_critical_;
    if (has_run_) start_over_ = now;
    if (!has_run_) successes_ = successes_needed_;
    if (!has_run_ && status_.health == Health::critical) failures_ = failures_to_critical_;
    if (status_.health == Health::critical) critical_since_ = now;
}

// Counts the result. Returns whether the threshold is reached.
bool CheckState::counts(Health result, Time now) {
    if (result != Health::critical) {
        start_over_ = std::min(start_over_, now);
        failures_ = 0;
        ++successes_;
        return successes_ >= successes_needed_ || status_.health != Health::critical;
    }
    if (now < start_over_) return false;
    successes_ = 0;
    ++failures_;
    return failures_ >= std::min(failures_to_warning_, failures_to_critical_);
}

std::optional<CheckStatus> CheckState::decide(CheckStatus result, Time now) {
    const bool enough = counts(result.health, now);
    has_run_ = true;
    if (result.health == Health::critical && now >= start_over_) confirmed_until_ = now;
    if (!enough && result.health != status_.health) return std::nullopt;
    if (result.health == Health::critical && failures_ < failures_to_critical_ &&
        status_.health != Health::critical) {
        result.health = Health::warning;
    }
    const auto output_hash = std::hash<std::string>{}(result.output);
    if (result.health == status_.health && output_hash == output_hash_) return std::nullopt;
    output_hash_ = output_hash;
    store({result.health, {}}, now);
    return result;
}

void CheckState::set(CheckStatus status, Time now) {
    confirmed_until_ = Time::max();  // It holds until the next report.
    store(std::move(status), now);
}

void CheckState::store(CheckStatus status, Time now) {
    if (status.health != Health::critical) {
        critical_since_.reset();
    } else if (!critical_since_) {
        critical_since_ = now;
    }
    status_ = std::move(status);
}

std::optional<CheckState::Time> CheckState::deregister_at() const {
    if (!critical_since_ || deregister_after_.count() == 0) return std::nullopt;
    const auto due = *critical_since_ + deregister_after_;
    return confirmed_until_ >= due ? due : std::max(due, *critical_since_ + deregister_patience);
}

std::string describe_raised_times(const CheckDefinition& check) {
    const auto is_short = [](auto time) { return time.count() > 0 && time < check_time_min; };
    std::string text;
    if (is_short(check.interval)) text = "an interval below 1s becomes 1s";
    if (is_short(check.deregister_critical_after))
        text.append(text.empty() ? "" : "; ").append("a time to deregister below 1s becomes 1m");
    return text;
}

CheckStatus expired(const CheckStatus& last) {
    constexpr std::string_view said = "TTL expired";
    if (last.output.empty()) return {Health::critical, std::string(said)};
    if (last.output.starts_with(said)) return {Health::critical, last.output};
    return {Health::critical,
            std::string(said) + " (last output before timeout follows): " + last.output};
}

}  // namespace agent::checks
