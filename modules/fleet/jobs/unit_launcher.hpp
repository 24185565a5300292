#pragma once
// Runs allowed commands as transient units of systemd. The agent cannot start units, so it asks the
// root helper.
//
// Thread:  UnitLauncher: agent. The duty: the root helper's, which waits for systemd on a pool.
// Holds:   the root helper takes only a name and parameters from the agent, checks them again, and
//          touches no units but `roster-<id>.service` with an id that begins with "job-" or "repair-".

#include "agent/base/host/root_helper.hpp"
#include "coord/base/executor.hpp"
#include "modules/fleet/jobs/launcher.hpp"

#include <filesystem>
#include <string>
#include <string_view>

namespace agent::jobs {

inline constexpr const char* command_duty_name = "command";

class UnitLauncher : public Launcher {
public:
    UnitLauncher(boost::asio::io_context& io, std::string socket);
    coord::Task<RunStatus> call(RunRequest request) override;

private:
    boost::asio::io_context& io_;
    std::string socket_;
};

Parsed<RunRequest> decode_run_request(std::string_view json);

// The root helper's side. `user` runs the commands that name none.
host::RootDuty make_command_duty(boost::asio::io_context& io,
                                 coord::Executor& pool,
                                 std::filesystem::path config,
                                 std::string user);

}  // namespace agent::jobs
