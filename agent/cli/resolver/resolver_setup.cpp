#include "agent/cli/resolver/resolver_setup.hpp"

#include "agent/cli/resolver/agent_settings.hpp"
#include "agent/cli/resolver/container_setup.hpp"
#include "agent/cli/resolver/host_network.hpp"
#include "agent/cli/resolver/kept_names.hpp"
#include "agent/cli/resolver/resolv_conf.hpp"
#include "agent/cli/resolver/virtual_setup.hpp"
#include "coord/base/fallible.hpp"

#include <algorithm>
#include <net/if.h>
#include <unistd.h>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;
using std::chrono_literals::operator""s;

void tell_of_other_setups(const ResolverSetup& setup, const ResolverPlan& plan) {
    for (const auto& path : our_files(setup.options)) {
        const bool is_planned =
            std::any_of(plan.files.begin(), plan.files.end(), [&](const HostFile& file) {
                return file.path == path;
            });
        // Files for containers and virtual addresses do not conflict with any resolver.
        if (path == helper_drop_in || path.extension() == ".toml") continue;
        if (is_planned || path == podman_file || path == link_unit_file) continue;
        setup.console.out << "warning: " << path.string()
                          << " is left from another setup: run 'roster resolver remove' first\n";
    }
}

// Whether setup may restart this resolver. If programs then find no names, it is undone.
bool may_restart(const ResolverSetup& setup, HostResolver resolver) {
    return is_live(setup.options) && (resolver == HostResolver::systemd_resolved ||
                                      (has_systemd() && resolver == detect(setup.host)));
}

// The agent gets its settings, and must then be able to replace the host's name servers.
coord::Fallible prepare_agent(ResolverSetup& setup, const ResolverPlan& plan) {
    if (plan.nameserver.empty()) return {};
    auto configured = configure_agent(setup, [&](const config::Config& config) {
        const auto agent = agent_dns(config).value.value();
        return make_plan(HostResolver::resolv_conf, agent, setup.host).value.value().settings;
    });
    if (configured.failed() || !is_live(setup.options)) return configured;
    return prove_server(setup, plan.nameserver);
}

// Fails if the plan must not be carried out.
coord::Fallible check_plan(ResolverSetup& setup, HostResolver resolver, const ResolverPlan& plan) {
    if (!fs::is_directory(below(setup.options, plan.needs)))
        return coord::failure(std::string(name_of(resolver)) + " is not installed: there is no " +
                              below(setup.options, plan.needs).string());
    if (!is_live(setup.options) && resolver == HostResolver::resolv_conf &&
        setup.host.resolv_conf_link.starts_with('/'))
        return coord::failure(below(setup.options, resolv_conf_file).string() + " is a link to " +
                              setup.host.resolv_conf_link + ", outside of " +
                              setup.options.root.string());
    const auto checked = check_containers(setup, resolver);
    if (!checked.failed()) return {};
    return coord::failure(checked.why() + ". Nothing was changed");
}

// systemd-networkd takes over a new link that one of its files matches, and clears the link first.
void await_networkd() {
    repeat_until(3s, [] {
        const auto state = run_to_end({"networkctl", "list", "--no-legend", link_name}).output;
        return state.find("unmanaged") != std::string::npos ||
               state.find("configured") != std::string::npos;
    });
}

// Ends at the first command that fails.
bool run_in_order(const Console& console, const std::vector<Command>& commands) {
    return std::ranges::all_of(commands, [&](const Command& command) {
        if (!run_all(console, "setup", {command})) return false;
        if (command == set_link_up) await_networkd();
        return true;
    });
}

std::string explain_failed_commands(HostResolver resolver) {
    if (resolver != HostResolver::systemd_resolved || ::if_nametoindex(link_name) != 0)
        return "not all commands succeeded";
    return "cannot create the link roster0, which needs the kernel's module 'dummy' and the "
           "program 'ip'";
}

void tell_of_success(const ResolverSetup& setup) {
    const auto& domain = setup.config.domain;
    setup.console.out << "Programs on this host find names below " << domain << ".\n";
    if (setup.options.is_virtual || setup.config.connections.is_virtual) return;
    setup.console.out
        << "But their connections to a dead host can hang for minutes, and many use only one "
           "instance.\nTo prevent both, run 'roster resolver setup --virtual', and give them "
           "NAME.virtual."
        << domain << ".\n";
}

int apply(ResolverSetup& setup,
          HostResolver resolver,
          const AgentDns& agent,
          const ResolverPlan& plan) {
    const auto& console = setup.console;
    const bool is_resolv_conf = resolver == HostResolver::resolv_conf;
    if (const auto checked = check_plan(setup, resolver, plan); checked.failed())
        return fail_resolver(console, "setup", checked.why());
    const bool runs = may_restart(setup, resolver);
    const auto known = runs && !is_resolv_conf ? find_known_names(setup) : std::vector<KnownName>();
    const bool is_tested = runs || (is_live(setup.options) && is_resolv_conf);
    HostNetwork network;
    const HeldSignals held(console);
    try {
        if (const auto prepared = prepare_agent(setup, plan); prepared.failed())
            return put_back(setup, {}, false, prepared.why());
        if (is_tested) network = look_at_network();
        write_files(setup, plan);
        write_domain_link(setup);
    } catch (...) {
        undo_setup(setup);
        throw;
    }
    for (const auto& note : plan.notes) console.out << "note: " << note << "\n";
    tell_of_reverse_zones(setup);
    tell_of_other_setups(setup, plan);
    if (!runs) tell_commands(console, plan.commands);
    if (!is_tested) return exit_ok;
    if (runs && !run_in_order(console, plan.commands))
        return put_back(setup, plan, runs, explain_failed_commands(resolver));
    const auto node = node_name(setup.config);
    const bool has_agent = is_resolv_conf || !ask_agent(agent.server, node).addresses.empty();
    const auto found = has_agent ? prove_host(node, is_resolv_conf ? 2s : 5s) : coord::Fallible();
    const auto servers = parse_resolv_conf(read_file(resolv_conf_file)).nameservers;
    if (const auto kept = prove_known_names(known, servers); kept.failed())
        return put_back(setup, plan, runs, kept.why());
    if (const auto kept = prove_network(network); kept.failed())
        return put_back(setup, plan, runs, kept.why());
    if (!has_agent) {
        console.out << "the agent does not answer on " << net::format(agent.server)
                    << ": start it, then run 'roster resolver status'\n";
        return exit_ok;
    }
    if (found.failed()) return put_back(setup, plan, runs, found.why());
    if (const auto on = is_resolv_conf ? enable_agent(console) : coord::Fallible(); on.failed())
        return put_back(setup, plan, runs, on.why());
    tell_of_success(setup);
    return exit_ok;
}

std::optional<ContainerEngine> parse_engine(const std::string& name) {
    for (const auto engine : {ContainerEngine::docker, ContainerEngine::podman}) {
        if (name == name_of(engine)) return engine;
    }
    return std::nullopt;
}

int set_up_lookups(const Console& console, const ResolverOptions& options) {
    const auto config = read_config(console, options);
    if (!config) return exit_failed;
    const auto agent = agent_dns(*config);
    if (!agent.value) return fail_resolver(console, "setup", agent.error);
    if (is_live(options) && !options.print_only && ::geteuid() != 0)
        return fail_resolver(
            console, "setup", "only root can change this host: run it as root, or with --print");
    const auto host = look_at_host(options);
    ResolverSetup setup{console, options, *config, host};
    if (const auto engine = parse_engine(options.resolver))
        return set_up_containers(setup, *engine);
    const auto resolver = parse_host_resolver(options.resolver).value_or(detect(host));
    auto plan = make_plan(resolver, *agent.value, host);
    if (!plan.value) return fail_resolver(console, "setup", plan.error);
    if (resolver == HostResolver::resolv_conf &&
        copies_resolv_conf(ContainerEngine::docker, options))
        plan.value->notes.emplace_back(
            "Docker's containers in user-defined networks, such as those of Compose, and in the "
            "host's network ask the agent, too: while the agent is stopped, they do not find the "
            "site's names");
    if (!options.print_only) {
        return with_files(
            console, "setup", [&] { return apply(setup, resolver, *agent.value, *plan.value); });
    }
    print_settings(setup, plan.value->settings);
    print_plan(console, *plan.value);
    tell_of_reverse_zones(setup);
    return exit_ok;
}

}  // namespace

int set_up_resolver(const Console& console, const ResolverOptions& given) {
    const auto named = parse_host_resolver(given.resolver);
    auto options = given;
    // The settings for an image replace those of its own agent, so they must include them.
    if (const auto own = below(given, config_file(given));
        !is_live(given) && !given.config && fs::exists(own))
        options.config = own.string();
    if (named && named != HostResolver::systemd_resolved && !given.write) options.print_only = true;
    const auto lock = lock_host(console, options);
    auto code = set_up_lookups(console, options);
    if (code == exit_ok && options.is_virtual) code = set_up_virtual(console, options);
    if (code == exit_ok && options.print_only && !given.print_only)
        console.err << "Nothing was changed. Use --write to write these files.\n";
    return code;
}

}  // namespace agent::cli
