// Tested by: tests/system/kubernetes_test.py
#include "modules/kubernetes/module.hpp"

#include "agent/extension/agent.hpp"
#include "modules/kubernetes/kubeconfig.hpp"
#include "modules/kubernetes/pod_services.hpp"
#include "modules/kubernetes/settings.hpp"

namespace agent::kubernetes {
namespace {

void validate(const config::Config& config, const cli::Validation& validation) {
    const auto& settings = config.modules.get<Settings>();
    if (!settings.kubeconfig.empty())
        validation.report(read_api_access(settings).error, {settings.kubeconfig});
}

void build_parts(const extension::Agent& agent) {
    if (const auto& settings = agent.config.modules.get<Settings>(); settings.is_on())
        agent.parts.make<PodServices>(
            agent.client, agent.disk, agent.registrar, agent.catalog, settings);
}

}  // namespace

void attach(extension::Program& program) {
    program.sections.present.push_back({"kubernetes", read_settings});
    program.command_line.validations.push_back(validate);
    program.sources.push_back(build_parts);
}

}  // namespace agent::kubernetes
