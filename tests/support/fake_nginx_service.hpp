#pragma once
// The control group of nginx.service and a `systemctl` that rewrites it, in a temporary folder.

#include "agent/base/host/reload.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <filesystem>
#include <fstream>
#include <string>

namespace tests {

// Its process ids are above the kernel's limit, so they look like processes that /proc hides.
class FakeNginxService {
public:
    [[nodiscard]] agent::host::Reload
    reload_to(const std::string& after, const std::string& before = "5000001 5000002") const {
        const auto list = folder_ / "system.slice/nginx.service/cgroup.procs";
        const auto systemctl = folder_ / "systemctl";
        std::filesystem::create_directories(list.parent_path());
        std::ofstream(list) << before;
        std::ofstream(systemctl) << "#!/bin/sh\necho " << after << " >" << list << "\n";
        std::filesystem::permissions(systemctl, std::filesystem::perms::owner_all);
        return {.command = {systemctl, "reload", "nginx"},
                .timeout = after == before ? std::chrono::seconds(1) : coord::test_patience,
                .control_groups = folder_.path()};
    }

private:
    coord::TemporaryDirectory folder_;
};

}  // namespace tests
