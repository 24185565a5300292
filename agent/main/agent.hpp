#pragma once
// One agent: all that decides, without threads, sockets or signals of its own.
//
// Fed by:  Daemon, or a test, with an Environment, a Process and a configuration.
// Thread:  agent: the one that runs the Environment's io_context.
// Holds:   nothing here decides about services, names or requests. To add a part, add one line to
//          part_list.cpp. If others refer to it, build it in a group: see groups.hpp.
// Fails:   build_agent() throws if a part cannot start.

#include "agent/base/config/config.hpp"
#include "agent/base/host/agent_status.hpp"
#include "agent/base/host/ending.hpp"
#include "agent/base/host/environment.hpp"
#include "agent/extension/parts.hpp"
#include "agent/main/part_list.hpp"
#include "agent/main/process.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fault.hpp"
#include "http/server/options.hpp"

#include <memory>
#include <string>
#include <vector>

namespace agent::main {

class Agent {
public:
    Agent(std::unique_ptr<extension::Parts> parts, const Groups& groups);

    void start();
    void report_start() const;  // to systemd, which then starts the programs that need names
    // Call it before stop().
    void note_host_stays_up() const { groups_.own.registrar.note_host_stays_up(); }
    coord::Task<void> stop(host::Ending ending);
    // Waits for the disk, and ends the embedded core. Call it when the io_context has stopped.
    void join() const;

    void reload_certificates() const;
    // Applies what can change without a restart. The failure has a line for each thing that has failed.
    coord::Task<http::Reloaded> reload(config::Config next);

    [[nodiscard]] const config::Config& config() const { return groups_.self.config; }
    [[nodiscard]] host::AgentStatus& status() const { return groups_.self.status; }

private:
    void note_open_access();
    [[nodiscard]] coord::Task<std::string> take_sinks(std::vector<config::SinkConfig> next) const;

    std::unique_ptr<extension::Parts> parts_;
    const Groups groups_;
    coord::Fault open_access_{"agent", "access_open", coord::Severity::notice};
};

Agent build_agent(const host::Environment& environment, Process process, config::Config config);

}  // namespace agent::main
