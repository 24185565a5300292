#pragma once
// Runs allowed commands as children of the agent, where no systemd runs.
//
// Thread:  agent.
// Holds:   a command runs as its user or is refused, and has no limits but its timeout. It ends with
//          the agent, and so does everything in its process group. Once it has ended, the processes
//          that it has left behind go on.

#include "agent/base/host/clocks.hpp"
#include "agent/base/host/programs.hpp"
#include "coord/base/executor.hpp"
#include "modules/fleet/jobs/launcher.hpp"
#include "modules/fleet/jobs/settings.hpp"

#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>

namespace agent::jobs {

struct ChildLauncherOptions {
    const host::Clocks& clocks;
    host::Programs& programs;
    coord::Executor& disk;
    std::filesystem::path config;           // It is read on `disk` for each command.
    std::function<std::string()> find_api;  // an address of the agent
};

class ChildLauncher : public Launcher {
public:
    ChildLauncher(boost::asio::io_context& io, ChildLauncherOptions options);
    ~ChildLauncher() override;

    coord::Task<RunStatus> call(RunRequest request) override;

private:
    struct Run;

    RunStatus start(const RunRequest& request, Parsed<CommandConfig> command);

    boost::asio::io_context& io_;
    const ChildLauncherOptions options_;
    std::map<std::string, std::shared_ptr<Run>> runs_;  // by id
};

}  // namespace agent::jobs
