#pragma once
// Keeps one agent's programs attached to its control group, and their map written.
//
// Fed by:  the root duty, with the requests of Redirector.
// Thread:  one at a time; it waits for the kernel.
// Holds:   the hook outlives this object and its process. The first request replaces the programs
//          and keeps the map. No call finds the hook missing meanwhile.
// Fails:   a hook that cannot be attached as configured is removed, or its instances would go stale.
//          One that is attached stays if a system call fails, such as for lack of memory.

#include "agent/base/config/settings/connections.hpp"
#include "agent/discovery/connections/hook_report.hpp"
#include "agent/discovery/connections/pins.hpp"
#include "agent/discovery/connections/slot_map.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/parsed.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::connections {

class Hook {
public:
    Hook(config::ConnectionsConfig config, std::filesystem::path data_dir)
        : config_(std::move(config)), data_dir_(std::move(data_dir)) {}

    // Attaches the programs if they are not, and writes. Refuses an address outside the range.
    coord::Parsed<HookReport> write(Writing how, const std::vector<Redirection>& redirections);

    // Returns those of the ports at the address to which the hook has ever sent a TCP connection.
    [[nodiscard]] std::vector<std::uint16_t> find_used(net::Ipv4 address,
                                                       std::vector<std::uint16_t> ports) const;

private:
    // These throw a std::runtime_error.
    void keep_attached();
    void attach(const bpf::Handle& cgroup);
    void refuse_collision(const bpf::Handle& cgroup) const;

    std::set<StuckSockets> follow_with_udp(const std::vector<Redirection>& written);

    coord::Fallible check_routes() const;
    coord::Fallible check_rivals() const;

    config::ConnectionsConfig config_;
    std::filesystem::path data_dir_;
    PinnedHook pinned_;
    std::optional<SlotMap> map_;  // while it is attached
    bpf::Handle origins_;         // these three: see ProgramOptions
    bpf::Handle tcp_targets_;
    bpf::Handle udp_addresses_;
    std::string warning_;
    std::chrono::steady_clock::time_point warning_until_;
};

}  // namespace agent::connections
