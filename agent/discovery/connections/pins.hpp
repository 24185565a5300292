#pragma once
// The files in /sys/fs/bpf/roster, which keep the hooks of this machine's agents in the kernel.
//
//   networks                   a map of the network namespaces that have an agent with a hook
//   <network>-<hash>/          one agent: its namespace's cookie, and a hash of its data directory
//     settings                 a symbolic link whose target has range, control group and directory
//     slots                    the map
//     origins, tcp, udp          the maps that the programs write: see ProgramOptions
//     connect4, connect6, …    the links that attach the programs
//
// Fed by:  Hook.
// Read by: Hook, host_state.
// Thread:  any. Hold lock_pins() to change them: it also excludes other processes.
// Fails:   throws a std::runtime_error.

#include "agent/base/bpf/kernel.hpp"
#include "agent/base/net/ipv4_range.hpp"

#include <array>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace agent::connections {

inline constexpr const char* bpf_file_system = "/sys/fs/bpf";

struct HookedCall {
    const char* pin;
    const char* program;
    ::bpf_attach_type type;
};
inline constexpr std::array<HookedCall, 5> hooked_calls{
    {{"connect4", "roster_connect4", BPF_CGROUP_INET4_CONNECT},
     {"connect6", "roster_connect6", BPF_CGROUP_INET6_CONNECT},
     {"sendmsg4", "roster_sendmsg4", BPF_CGROUP_UDP4_SENDMSG},
     {"recvmsg4", "roster_recvmsg4", BPF_CGROUP_UDP4_RECVMSG},
     {"recvmsg6", "roster_recvmsg6", BPF_CGROUP_UDP6_RECVMSG}}};
inline constexpr const char* origins_pin = "origins";

struct PinnedHook {
    std::filesystem::path folder;
    std::uint64_t network = 0;
    net::Ipv4Range range = {};
    std::string cgroup = {};
    std::string data_dir = {};

    // Returns the state of the first link, or an empty one if they are not all attached alike.
    [[nodiscard]] bpf::LinkState link() const;
};

// Returns the folder and the namespace of the agent with this directory, as seen by this process.
PinnedHook place_hook(const std::filesystem::path& data_dir);
std::optional<PinnedHook> read_hook(const std::filesystem::path& folder);
std::vector<PinnedHook> list_hooks();

[[nodiscard]] bpf::Handle lock_pins();
// Makes the folder and its settings. Returns the map `networks`.
bpf::Handle announce_hook(const PinnedHook& hook);
// Detaches and removes everything in the folder. The last one removes /sys/fs/bpf/roster.
void unpin_hook(const std::filesystem::path& folder);

}  // namespace agent::connections
