#pragma once
// The simulated hosts and their processes.

#include "agent/base/net/ipv4_range.hpp"
#include "agent/discovery/connections/slots.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace simulation {

using Time = std::chrono::nanoseconds;  // since the simulation began, or a duration
using agent::net::Ipv4;

inline constexpr std::uint64_t disk_bytes = std::uint64_t{100} << 30U;

class Socket;

struct Host {
    std::string name;  // unique, also for a clone
    Ipv4 address = 0;
    bool is_on = false;
    bool is_frozen = false;  // like a paused virtual machine: its kernel is silent too
    std::uint64_t boot = 0;  // unique among all hosts
    Time booted_at{};
    Time clock_error{};
    std::uint64_t free_bytes = disk_bytes;
    std::uint64_t tcp_timeouts = 0;
    std::uint16_t last_port = 0;
    std::map<std::string, std::vector<std::string>> names = {};  // what its resolver answers
    std::map<std::uint64_t, Socket*> sockets = {};               // the open ones, by number
    // The table of virtual addresses; none until the hook is attached.
    std::optional<std::map<Ipv4, agent::connections::Redirection>> redirections = {};
    // The peers of connections that have failed to open; none while no agent listens.
    std::optional<std::set<std::pair<Ipv4, std::uint16_t>>> failed_connects = {};

    [[nodiscard]] Time read_steady_clock() const;
    [[nodiscard]] Time read_wall_clock() const;
};

// By name. No host is ever removed.
std::map<std::string, Host>& hosts();

struct Process {
    Host& host;
    int id = 0;
    std::map<std::string, std::string> variables = {};
    bool is_stopped = false;  // by SIGSTOP
    bool has_ended = false;
    std::set<int> descriptors = {};
    std::set<int> locked_files = {};
    std::function<void(int signal)> take_signal = {};  // empty: a signal ends it
    std::function<void(int code)> report_end = {};
};

// Closes its descriptors, and never runs its threads again. Its memory is not freed.
void end_process(Process& process, int code);

}  // namespace simulation
