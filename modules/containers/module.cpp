// Tested by: tests/system/containers_test.py
#include "modules/containers/module.hpp"

#include "agent/extension/agent.hpp"
#include "modules/containers/command_check.hpp"
#include "modules/containers/container_services.hpp"
#include "modules/containers/root_duty.hpp"
#include "modules/containers/settings.hpp"

#include <memory>

namespace agent::containers {
namespace {

void add_root_duties(const cli::RootHelperSetup& root) {
    root.duties[root_duty_name] = make_root_duty(root.io, root.config, root.clock_ms);
    root.duties[command_duty_name] = make_command_duty(root.io, root.config);
}

void build_parts(const extension::Agent& agent) {
    auto& io = agent.client.io();
    const auto& settings = agent.config.modules.get<Settings>();
    // The hook owns these, so that they outlive the probes.
    const auto checks = std::make_shared<CommandChecks>(io, settings.socket, agent.has_root_helper);
    agent.hooks.make_container_probe = [checks](const auto& check) {
        return checks->make_probe(check);
    };
    agent.parts.make<ContainerServices>(io,
                                        agent.registrar,
                                        agent.runner,
                                        ContainerServicesOptions{agent.environment.network,
                                                                 agent.environment.prober,
                                                                 settings,
                                                                 agent.wall_clock_ms,
                                                                 agent.has_root_helper,
                                                                 agent.config.finds_address,
                                                                 agent.config.dns.listen,
                                                                 agent.config.guard});
}

}  // namespace

void attach(extension::Program& program) {
    program.sections.present.push_back({"containers", read_settings});
    program.command_line.root_duties.push_back(add_root_duties);
    program.sources.push_back(build_parts);
}

}  // namespace agent::containers
