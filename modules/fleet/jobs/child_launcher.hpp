#pragma once
// Runs allowed commands as children of the agent, where no systemd runs.
//
// Thread:  agent.
// Holds:   a command runs as its user or is refused, and has no limits but its timeout. It ends with
//          the agent, and so does everything in its process group. Once it has ended, the processes
//          that it has left behind go on.

#include "modules/fleet/jobs/launcher.hpp"
#include "modules/fleet/jobs/settings.hpp"

#include <boost/asio/thread_pool.hpp>

#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>

namespace agent::jobs {

class ChildLauncher : public Launcher {
public:
    // Reads the file `config` on `disk` for each command. `find_api` returns an address of the agent.
    ChildLauncher(boost::asio::io_context& io,
                  boost::asio::thread_pool& disk,
                  std::filesystem::path config,
                  std::function<std::string()> find_api);
    ~ChildLauncher() override;

    coord::Task<RunStatus> call(RunRequest request) override;

private:
    struct Run;

    RunStatus start(const RunRequest& request, Parsed<CommandConfig> command);

    boost::asio::io_context& io_;
    boost::asio::thread_pool& disk_;
    std::filesystem::path config_;
    std::function<std::string()> find_api_;
    std::map<std::string, std::shared_ptr<Run>> runs_;  // by id
};

}  // namespace agent::jobs
