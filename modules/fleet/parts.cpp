// Tested by: tests/system/jobs_test.py
#include "modules/fleet/parts.hpp"

#include "agent/base/config/sinks.hpp"
#include "agent/base/host/root_helper.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/discovery/catalog/abroad.hpp"
#include "modules/fleet/coordination/coordination.hpp"
#include "modules/fleet/files/keeper.hpp"
#include "modules/fleet/files/version_store.hpp"
#include "modules/fleet/jobs/allowed_command.hpp"
#include "modules/fleet/jobs/child_launcher.hpp"
#include "modules/fleet/jobs/command_handler.hpp"
#include "modules/fleet/jobs/job_engine.hpp"
#include "modules/fleet/jobs/own_services.hpp"
#include "modules/fleet/jobs/unit_launcher.hpp"
#include "modules/fleet/repair_hooks.hpp"
#include "modules/fleet/routes/parts.hpp"

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace agent::fleet {
namespace {

jobs::JobEngineOptions engine_options(const extension::Agent& agent) {
    return {
        .node = agent.node.name,
        .is_server = agent.is_server,
        .is_guarded =
            [&config = agent.config] { return config.access_control == config::AccessControl::on; },
        .clock_ms = [&clock = agent.clock] { return clock.is_known() ? clock.now_ms() : 0; },
        .is_member = agent.server_requests.is_member()};
}

std::unique_ptr<jobs::Launcher> make_launcher(const extension::Agent& agent) {
    auto& io = agent.client.io();
    if (agent.has_root_helper)
        return std::make_unique<jobs::UnitLauncher>(io, host::root_helper_socket);
    return std::make_unique<jobs::ChildLauncher>(
        io,
        jobs::ChildLauncherOptions{agent.environment.clocks,
                                   agent.environment.programs,
                                   agent.disk,
                                   agent.config_file,
                                   agent.find_api});
}

files::KeeperOptions keeper_options(const extension::Agent& agent) {
    return {agent.node.name,
            agent.config.modules.get<files::TakenSets>(),
            agent.config.data_dir,
            agent.is_ready,
            agent.gate,
            agent.environment.threads,
            agent.environment.programs};
}

files::VersionStoreOptions store_options(const extension::Agent& agent) {
    return {[&clock = agent.clock] { return clock.now_ms(); },
            [&notes = agent.notes](auto entry) { return notes.make(std::move(entry)); }};
}

// Each member is built from those above it.
struct Tools {
    explicit Tools(extension::Agent of_core) : agent(std::move(of_core)) {}

    std::vector<std::string> reload(const config::Config& next) {
        allowed = next.modules.get<jobs::AllowedCommands>();
        engine.offer(jobs::command_kind, commands.offers());
        keeper.configure(next.modules.get<files::TakenSets>());
        repairer.configure(next.modules.get<repair::RepairConfig>());
        std::vector<std::string> warnings;
        for (const auto& command : allowed) warnings.push_back(find_undeclared_param(command));
        for (const auto& set : next.modules.get<files::TakenSets>())
            warnings.push_back(
                config::find_other_braces("\"check\" of the set " + set.set, set.check, "{dir}"));
        return warnings;
    }

    [[nodiscard]] std::string find_failed_repair(const std::string& id) const {
        if (!id.empty()) return repairer.find_tried(id);
        // A registered instance has a finding of its own.
        const auto failure = repairer.find_other_failure(
            [this](const auto& other) { return agent.registrar.services().contains(other); });
        return valid_utf8(failure, condition_bytes_max);
    }

    const extension::Agent agent;
    jobs::AllowedCommands allowed = agent.config.modules.get<jobs::AllowedCommands>();
    jobs::JobEngine engine{agent.client, agent.catalog, engine_options(agent)};
    coordination::Coordination coordination{agent.client};
    std::unique_ptr<jobs::Launcher> launcher = make_launcher(agent);
    jobs::CommandHandler commands{
        agent.client.io(),
        *launcher,
        agent.gate,
        {allowed,
         jobs::OwnServices{agent.node.name, agent.registrar, agent.runner, agent.catalog},
         agent.environment.clocks}};
    files::Keeper keeper{
        agent.client, engine, agent.registrar, agent.runner, keeper_options(agent)};
    files::VersionStore versions{agent.client, engine, store_options(agent)};
    repair::Repairer repairer{agent.client,
                              agent.gate,
                              make_repair_hooks(agent, *launcher),
                              agent.config.modules.get<repair::RepairConfig>()};
    const http::fleet::Parts for_routes{engine, versions, coordination};
};

}  // namespace

void build_parts(const extension::Agent& agent) {
    auto& tools = agent.parts.own<Tools>(agent);
    tools.engine.add(jobs::command_kind, tools.commands);
    tools.engine.offer(jobs::command_kind, tools.commands.offers());
    if (agent.restored) tools.engine.publish(*narrow(agent.restored, catalog::Scope::home));

    agent.parts.add(tools.keeper);
    agent.parts.add(tools.engine);
    agent.parts.add(tools.repairer);
    agent.parts.add(tools.versions);
    agent.master.add(tools.engine);

    agent.hooks.reloads.emplace_back(std::bind_front(&Tools::reload, &tools));
    agent.hooks.on_unit_changed = [&tools] { tools.repairer.wake(); };
    agent.hooks.find_failed_repair = std::bind_front(&Tools::find_failed_repair, &tools);
    agent.hooks.for_routes.edit<const http::fleet::Parts*>() = &tools.for_routes;
}

}  // namespace agent::fleet
