#pragma once
// Carries out a job to run an allowed command: starts it, reports its output, and waits until
// the host's services serve again.
//
// Fed by:  TaskReceiver.
// Thread:  agent.
// Holds:   a task is done when the command has succeeded, the host has booted again if it should, and
//          every service that served before serves again. All that is needed to go on after a restart
//          or a reboot is committed in the task before the command starts. It holds a permit for
//          the whole host until then, because the command may touch any service. The last host of
//          a rolling job is done only if the job's service serves somewhere.

#include "agent/base/host/clocks.hpp"
#include "agent/discovery/gate/gate.hpp"
#include "modules/fleet/jobs/launcher.hpp"
#include "modules/fleet/jobs/own_services.hpp"
#include "modules/fleet/jobs/settings.hpp"
#include "modules/fleet/jobs/task_handler.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace agent::jobs {

struct CommandHandlerOptions {
    const std::vector<CommandConfig>& commands;  // the owner may change them
    std::function<Serving(std::optional<std::chrono::steady_clock::time_point> since,
                          const std::vector<std::string>& also)>
        find_serving;
    const host::Clocks& clocks;
    // Services that were out must serve this long, so that balancers and resolvers have them again.
    std::chrono::milliseconds settling{2000};
    // How long services may take to come back after a command that has failed.
    std::chrono::milliseconds recovery_after_failure{10'000};
};

class CommandHandler : public TaskHandler {
public:
    CommandHandler(boost::asio::io_context& io,
                   Launcher& launcher,
                   gate::Gate& gate,
                   CommandHandlerOptions options);

    coord::Task<void> perform(std::shared_ptr<ClaimedTask> claimed) override;
    coord::Task<void> resume(std::shared_ptr<ClaimedTask> claimed) override;

    [[nodiscard]] std::vector<Offer> offers() const;

private:
    class Run;

    boost::asio::io_context& io_;
    Launcher& launcher_;
    gate::Gate& gate_;
    CommandHandlerOptions options_;
    // The services that a command without recovery may have stopped, in lower case: until when.
    std::map<std::string, std::chrono::steady_clock::time_point> stopped_;
};

}  // namespace agent::jobs
