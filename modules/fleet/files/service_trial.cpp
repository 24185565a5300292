#include "modules/fleet/files/service_trial.hpp"

#include <algorithm>
#include <utility>

namespace agent::files {
namespace {

// Most reload commands only send a signal, so the program needs this time to act on it.
constexpr std::chrono::milliseconds trial_pause{300};
constexpr std::chrono::seconds refresh_patience{2};

}  // namespace

std::vector<std::string> find_checks(const std::vector<std::string>& wanted,
                                     const registry::LocalServices& services,
                                     const registry::LocalChecks& checks) {
    std::vector<std::string> ids;
    for (const auto& [id, check] : checks) {
        const auto found = services.find(check.definition.service_id);
        if (found == services.end()) continue;
        const auto& service = found->second.definition;
        const auto is_it = [&](const auto& one) {
            return one == service.id || fold_case(one) == fold_case(service.name);
        };
        if (std::any_of(wanted.begin(), wanted.end(), is_it)) ids.push_back(id);
    }
    return ids;
}

coord::Task<void> ServiceTrial::begin(std::vector<std::string> check_ids) {
    all_ = check_ids;
    for (auto& id : check_ids) {
        const auto status = co_await runner_.try_once(id);
        if (status.health != Health::critical) passed_.push_back(std::move(id));
    }
}

coord::Task<coord::Fallible> ServiceTrial::await_passing(std::chrono::milliseconds patience) {
    const auto deadline = std::chrono::steady_clock::now() + patience;
    while (!passed_.empty()) {
        pause_.expires_after(trial_pause);
        co_await pause_.async_wait(coord::use_tuple);
        auto tried = co_await try_checks();
        if (!tried.failed() || std::chrono::steady_clock::now() >= deadline) co_return tried;
    }
    co_return coord::Fallible();
}

coord::Task<void> ServiceTrial::refresh() {
    const auto since = std::chrono::steady_clock::now();
    const auto is_open = [&](const auto& id) { return !runner_.confirm(id, since); };
    const auto deadline = since + refresh_patience;
    while (std::count_if(all_.begin(), all_.end(), is_open) > 0) {
        const auto now = std::chrono::steady_clock::now();
        if (now >= deadline) break;
        // A check that has failed may run again after that time.
        co_await runner_.await_run(std::min(deadline, now + checks::check_time_min));
    }
}

coord::Task<coord::Fallible> ServiceTrial::try_checks() {
    for (const auto& id : passed_) {
        const auto status = co_await runner_.try_once(id);
        if (status.health == Health::critical)
            co_return coord::failure(
                "check " + id + " fails: " + status.output.substr(0, status.output.find('\n')));
    }
    co_return coord::Fallible();
}

}  // namespace agent::files
