#pragma once
// Finds and removes the hook that an agent of this host has left in the kernel.
//
// Fed by:  the pins below /sys/fs/bpf/roster. An agent's data directory tells which are its own.
// Read by: `roster resolver status` and `remove`.
// Thread:  any.
// Fails:   with the reason. Only root can read or remove the pins.

#include "coord/base/fallible.hpp"
#include "coord/base/parsed.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace agent::connections {

// A file in the data directory. It tells an agent without privileges that it has left a hook.
inline constexpr const char* hook_mark = "hook";

struct HookState {
    bool is_pinned = false;    // there is something to remove
    bool is_attached = false;  // it redirects now
    std::string range = {};    // if it is pinned: "198.18.0.0/15"
    std::string cgroup = {};   // if it is pinned: "/"
};

coord::Parsed<HookState> find_hook(const std::filesystem::path& data_dir);
// Succeeds if there is none. A running agent with `virtual = true` attaches it again within seconds.
coord::Fallible remove_hook(const std::filesystem::path& data_dir);
// The data directories of all hooks in this network namespace. Empty if the caller may not look.
std::vector<std::filesystem::path> list_hook_owners();

// Fails if a hook on this control group would harm Cilium.
coord::Fallible check_cilium(const std::string& cgroup);

}  // namespace agent::connections
