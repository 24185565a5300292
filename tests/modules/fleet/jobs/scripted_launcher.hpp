#pragma once
// A launcher whose answers the test sets.

#include "modules/fleet/jobs/launcher.hpp"

#include <deque>
#include <vector>

namespace agent::jobs {

struct ScriptedLauncher : Launcher {
    coord::Task<RunStatus> call(RunRequest request) override {
        verbs.push_back(request.verb);
        const bool runs = request.verb == RunVerb::start || request.verb == RunVerb::stop;
        RunStatus status{runs ? RunState::running : RunState::missing};
        if (request.verb == RunVerb::look) {
            status = looks.front();
            if (looks.size() > 1) looks.pop_front();
        }
        status.boot = boot;
        status.soft_reboots = soft_reboots;
        co_return status;
    }

    std::deque<RunStatus> looks{{RunState::ended, "", 0}};  // the last one stays
    std::string boot = "first";
    std::optional<std::uint32_t> soft_reboots;
    std::vector<RunVerb> verbs;
};

}  // namespace agent::jobs
