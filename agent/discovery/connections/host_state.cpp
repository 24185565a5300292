// Tested by: tests/system/virtual_test.py
#include "agent/discovery/connections/host_state.hpp"

#include "agent/discovery/connections/pins.hpp"
#include "coord/base/fallible.hpp"

#include <net/if.h>
#include <stdexcept>

namespace agent::connections {
namespace {

// Kernels that cannot name a network namespace have no pins either.
bool has_pins() {
    return std::filesystem::exists(std::filesystem::path(bpf_file_system) / "roster");
}

}  // namespace

coord::Parsed<HookState> find_hook(const std::filesystem::path& data_dir) {
    try {
        if (!has_pins()) return {HookState{}, {}};
        const auto folder = place_hook(data_dir).folder;
        const bool is_pinned = std::filesystem::exists(folder);
        const auto hook = read_hook(folder);
        if (!hook) return {HookState{is_pinned}, {}};
        return {HookState{true, hook->link().cgroup != 0, net::format(hook->range), hook->cgroup},
                {}};
    } catch (const std::runtime_error& error) {
        return {{}, error.what()};
    }
}

coord::Fallible remove_hook(const std::filesystem::path& data_dir) {
    try {
        if (has_pins()) {
            const auto lock = lock_pins();
            unpin_hook(place_hook(data_dir).folder);
        }
        std::filesystem::remove(data_dir / hook_mark);
        return {};
    } catch (const std::runtime_error& error) {
        return coord::failure(error.what());
    }
}

std::vector<std::filesystem::path> list_hook_owners() {
    std::vector<std::filesystem::path> owners;
    try {
        if (!has_pins()) return owners;
        for (const auto& hook : list_hooks())
            if (place_hook(hook.data_dir).folder == hook.folder) owners.emplace_back(hook.data_dir);
    } catch (const std::runtime_error&) {
        owners.clear();
    }
    return owners;
}

// For each call that it does not hook itself, Cilium detaches all programs of the root group
// (pkg/socketlb/cgroup.go). The kernel refuses that for a link, and Cilium's datapath then fails.
coord::Fallible check_cilium(const std::string& cgroup) {
    if (cgroup != "/" || ::if_nametoindex("cilium_host") == 0) return {};
    return coord::failure(
        "Cilium runs on this host, and releases such as 1.18.6 fail at their next start if the "
        "root control group has a hook; set connections.cgroup to a group below it, such as "
        "\"/system.slice\"");
}

}  // namespace agent::connections
