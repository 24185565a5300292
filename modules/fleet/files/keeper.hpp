#pragma once
// Keeps this host's sets at their decided versions: votes and activates in its tasks, and catches up
// by itself after an absence or a withdrawn push.
//
// Fed by:  JobEngine, with tasks; the decision of each set, through a watch; the configuration.
// Read by: VersionStore, through the host's report; Registrar, which learns which services must wait.
// Thread:  agent. metrics() may be called from any thread.
// Holds:   a version is activated only if the decision, read at that moment, allows it. In a new
//          session, the services of a set are critical until the host has its decided version. Each
//          activation holds a permit for the services of its set; only that of a task may wait for it.
// Fails:   the task and the report say why. Catching up is retried, at least every five minutes.

#include "agent/base/host/programs.hpp"
#include "agent/base/host/threads.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/gate/gate.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "coord/client/client.hpp"
#include "modules/fleet/files/settings.hpp"
#include "modules/fleet/jobs/job_engine.hpp"
#include "modules/fleet/jobs/task_handler.hpp"

#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::files {

struct KeeperOptions {
    std::string node;
    std::vector<FilesConfig> sets;
    std::filesystem::path data_dir;
    std::function<bool()> knows_servers;  // so that JobEngine::check_enabled() is reliable
    gate::Gate& gate;
    host::Threads& threads;
    host::Programs& programs;
};

class Keeper final : public jobs::TaskHandler {
public:
    // Call it before Client::start() and JobEngine::start().
    Keeper(coord::Client& client,
           jobs::JobEngine& engine,
           registry::Registrar& registrar,
           checks::CheckRunner& checks,
           KeeperOptions options);
    ~Keeper() override;
    Keeper(const Keeper&) = delete;
    Keeper& operator=(const Keeper&) = delete;

    void start();  // after the registrar, and before the session is connected
    void stop();
    void on_session_state(coord::SessionState state);
    // Takes new settings, and looks at all sets again.
    void configure(const std::vector<FilesConfig>& sets);

    coord::Task<void> perform(std::shared_ptr<jobs::ClaimedTask> claimed) override;
    coord::Task<void> resume(std::shared_ptr<jobs::ClaimedTask> claimed) override;

    [[nodiscard]] std::vector<coord::Metric> metrics() const;
    [[nodiscard]] Problems problems() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::files
