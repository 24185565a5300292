// Tested by: tests/system/virtual_test.py
#include "agent/discovery/connections/host_state.hpp"

#include "agent/discovery/connections/pins.hpp"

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

}  // namespace agent::connections
