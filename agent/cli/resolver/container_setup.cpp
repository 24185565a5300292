#include "agent/cli/resolver/container_setup.hpp"

#include "agent/cli/resolver/agent_settings.hpp"
#include "agent/cli/resolver/bridge_proof.hpp"
#include "agent/cli/resolver/docker_arguments.hpp"
#include "agent/cli/resolver/host_network.hpp"
#include "agent/cli/resolver/json_text.hpp"
#include "agent/cli/resolver/kept_names.hpp"
#include "agent/cli/resolver/resolv_conf.hpp"
#include "agent/cli/table.hpp"
#include "coord/base/fallible.hpp"

#include <algorithm>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;

// Before 4.4, the setting takes the place of the name server of a network.
coord::Fallible check_podman() {
    if (keeps_container_names(run_to_end({"podman", "--version"}).output)) return {};
    const auto networks = run_to_end({"podman", "network", "ls", "--format", "{{.DNSEnabled}}"});
    if (!networks.error.empty())
        return coord::failure("cannot list the networks of podman: " + networks.error);
    if (networks.output.find("true") == std::string::npos) return {};
    return coord::failure(
        "before Podman 4.4, containers in your own networks would no longer find each other by "
        "name. They find services there if this host does: run 'roster resolver setup'");
}

// An engine has one setting for all its networks. A user who has set it knows about that.
coord::Fallible
check_networks(const ResolverSetup& setup, ContainerEngine engine, const std::string& server) {
    if (look_at(engine, setup.options.root).servers == std::vector{server}) return {};
    if (!has_engine(engine)) return {};
    const auto networks = find_isolated_networks(engine);
    if (networks.value && networks.value->empty()) return {};
    const auto why =
        networks.value
            ? "containers in macvlan and ipvlan networks (" + join(*networks.value) +
                  ") cannot reach this host, so they could not resolve any name. To go on, start "
                  "them"
            : "cannot list the networks of " + std::string(name_of(engine)) + ": " +
                  networks.error +
                  ". Correct that, or start any containers in macvlan and ipvlan networks";
    return coord::failure(
        why + " with --dns and the site's name server, put " + server +
        " as the only name server into " +
        (engine == ContainerEngine::docker ? docker_file.string() : "containers.conf") +
        " yourself, and run this again");
}

// A private server in the engine's configuration may know names that the agent's servers do not.
coord::Fallible
check_own_servers(const ResolverSetup& setup, ContainerEngine engine, const std::string& server) {
    auto asked = setup.config.dns.forward.servers;
    if (asked.empty()) asked = parse_resolv_conf(setup.host.resolv_conf).nameservers;
    for (const auto& domain : setup.config.dns.forward.domains)
        asked.insert(asked.end(), domain.servers.begin(), domain.servers.end());
    if (is_connected(engine, setup.options)) return {};
    for (const auto& own : look_at(engine, setup.options.root).servers) {
        const bool is_asked =
            own == server ||
            std::ranges::count(asked, own) + std::ranges::count(asked, own + ":53") > 0;
        if (!is_asked && !is_loopback_server(own) && is_in(config::private_networks, own))
            return coord::failure(
                "containers ask " + own +
                ", and the agent does not, so they could no longer resolve that server's names: "
                "add it to dns.forward.servers, or to a [[dns.forward.domain]]");
    }
    return {};
}

// Containers send all queries to the agent, so they need the private addresses in its answers, too.
ContainerServer plan_server(ContainerEngine engine,
                            const config::Config& config,
                            const HostFacts& host,
                            const std::vector<HostAddress>& addresses) {
    auto server = find_container_server(engine, config, addresses);
    // Without servers of its own, the agent would not start while resolv.conf has none.
    const auto agent = agent_dns(config).value.value();
    const auto others = other_servers(agent, host);
    const bool begins = !agent.forward.enabled && agent.forward.servers.empty();
    if ((begins && !others.empty()) || has_old_servers(agent, host))
        server.settings[servers_key] = others;
    plan_timeout(agent, host, server.settings);
    auto allowed = config.dns.forward.rebind_allow;
    if (std::ranges::count(allowed, config::all_domains) > 0) return server;
    allowed.emplace_back(config::all_domains);
    server.settings[rebind_key] = std::move(allowed);
    return server;
}

Parsed<ResolverPlan>
plan_containers(const ResolverSetup& setup, ContainerEngine engine, const std::string& server) {
    ResolverPlan plan;
    if (engine == ContainerEngine::podman) {
        plan.files = {{podman_file, podman_text(server)}};
        plan.notes = {"new containers ask the agent; existing ones do not"};
        const auto version =
            is_live(setup.options) ? run_to_end({"podman", "--version"}).output : "";
        if (!keeps_container_names(version)) {
            plan.notes.emplace_back(
                "before Podman 4.4, this setting keeps containers from finding each other by name "
                "in networks that you have created. In those networks, containers find services "
                "without this setting if the host finds them. 'roster resolver remove' undoes the "
                "setting");
        }
        return {std::move(plan), {}};
    }
    const auto now = read_file(below(setup.options, docker_file));
    auto text = docker_text(now, server);
    if (!text.value) return {std::nullopt, docker_file.string() + ": " + text.error};
    plan.files = {{docker_file, std::move(*text.value)}};
    if (plan.files.front().text == now) return {std::move(plan), {}};
    plan.commands = {{"systemctl", "restart", "docker"}};
    const bool keeps_running = find_member(now, "live-restore").value == "true";
    plan.notes = {keeps_running
                      ? "with live-restore, containers keep running; each asks the agent after "
                        "its own restart"
                      : "this also restarts the containers, unless live-restore is set"};
    return {std::move(plan), {}};
}

void write_container_files(ResolverSetup& setup, const ResolverPlan& plan) {
    for (const auto& [path, text] : plan.files) {
        const auto target = below(setup.options, path);
        const auto copy = below(setup.options, docker_copy);
        // Keeps the first copy: it is from before any setup.
        if (path == docker_file && read_file(target) != text && !fs::exists(copy))
            setup.change.write(copy, read_file(target));
        write_file(setup, path, text);
    }
    write_domain_link(setup);
}

// Creates the link if the agent's address for containers is on it.
coord::Fallible create_link(ResolverSetup& setup, const ResolverPlan& link) {
    if (!has_systemd())
        return coord::failure(
            "this host has no address " + std::string(link_address) +
            ", and no systemd to create it: run 'ip link add roster0 type dummy', 'ip address "
            "add " +
            link_address +
            "/32 dev roster0 scope host' and 'ip link set roster0 up' at each start of the "
            "host");
    const auto before = look_at_network();
    write_files(setup, link);
    if (!run_all(setup.console, "setup", link.commands))
        return coord::failure("the link roster0 is missing");
    return prove_network(before);
}

// Fails if containers would lose names.
coord::Fallible
check_engine(const ResolverSetup& setup, ContainerEngine engine, const ContainerServer& server) {
    auto checked = check_own_servers(setup, engine, server.address);
    if (checked.failed() || !is_live(setup.options)) return checked;
    const auto& forward = setup.config.dns.forward;
    if (!forward.enabled && forward.servers.empty() && !server.settings.contains(servers_key))
        return coord::failure(
            "this host has no name server that the agent could ask for the containers: set " +
            std::string(servers_key));
    checked = engine == ContainerEngine::docker
                  ? check_docker_arguments(find_docker_arguments(), server.address)
                  : check_podman();
    return checked.failed() ? checked : check_networks(setup, engine, server.address);
}

// Only warns if the engine has this address already: a refusal would save no names.
coord::Fallible
check_firewall(const ResolverSetup& setup, ContainerEngine engine, const std::string& address) {
    const auto proof = prove_from_containers(setup, engine, address);
    if (!proof.is_tested)
        setup.console.out << "note: found no running container on a bridge from which to ask the "
                             "agent. If this host has a firewall, "
                          << advise_on_firewall(std::string(name_of(engine)) + "0", address)
                          << "\n";
    if (proof.fault.empty()) return {};
    if (look_at(engine, setup.options.root).servers != std::vector{address})
        return coord::failure(proof.fault);
    setup.console.out << "warning: " << proof.fault << "\n";
    return {};
}

// Makes the agent answer containers. `link` is null if the address exists.
coord::Fallible start_serving(ResolverSetup& setup,
                              ContainerEngine engine,
                              const ResolverPlan* link,
                              const std::string& address) {
    auto started = link != nullptr ? create_link(setup, *link) : coord::Fallible();
    if (!started.failed()) started = prove_server(setup, address);
    if (!started.failed()) started = check_firewall(setup, engine, address);
    if (!started.failed()) started = enable_agent(setup.console);
    return started;
}

void tell_of_unchecked_networks(const ResolverSetup& setup, ContainerEngine engine) {
    if (!is_live(setup.options) || has_engine(engine)) return;
    setup.console.out << "note: " << name_of(engine) << " is not "
                      << (engine == ContainerEngine::docker ? "running" : "installed")
                      << ", so its networks were not checked: run this again once it is. Until "
                         "then, containers in networks with a custom subnet may not find the "
                         "site's names. Those in macvlan and ipvlan networks need --dns and the "
                         "site's name server\n";
}

// Whether the link has its address from something other than Roster's unit.
bool is_link_of_others(const ResolverSetup& setup, const std::vector<HostAddress>& addresses) {
    return !setup.host.has_link_unit &&
           std::ranges::count(addresses, link_address, &HostAddress::address) > 0;
}

}  // namespace

int set_up_containers(ResolverSetup& setup, ContainerEngine engine) {
    const auto& console = setup.console;
    const auto fail = [&](const std::string& why) { return fail_resolver(console, "setup", why); };
    const auto addresses = is_live(setup.options) ? host_addresses() : std::vector<HostAddress>();
    const auto server = plan_server(engine, setup.config, setup.host, addresses);
    const auto plan = plan_containers(setup, engine, server.address);
    if (!plan.value) return fail(plan.error);
    const bool needs_link = server.address == link_address && !is_link_of_others(setup, addresses);
    const auto link = needs_link ? plan_container_link(setup.host) : ResolverPlan();
    if (setup.options.print_only) {
        print_settings(setup, server.settings);
        if (needs_link) print_plan(console, link);
        print_plan(console, *plan.value);
        return exit_ok;
    }
    const auto checked = check_engine(setup, engine, server);
    if (checked.failed()) return fail(checked.why() + ". Nothing was changed");
    return with_files(console, "setup", [&]() -> int {
        const HeldSignals held(console);
        try {
            const auto configured = configure_agent(setup, [&](const config::Config& config) {
                return plan_server(engine, config, setup.host, addresses).settings;
            });
            if (configured.failed()) return put_back(setup, {}, false, configured.why());
            if (is_live(setup.options)) {
                const auto started =
                    start_serving(setup, engine, needs_link ? &link : nullptr, server.address);
                if (started.failed()) return put_back(setup, link, has_systemd(), started.why());
            } else if (needs_link) {
                write_files(setup, link);
            }
            write_container_files(setup, *plan.value);
        } catch (...) {
            undo_setup(setup);
            throw;
        }
        if (!is_live(setup.options)) tell_commands(console, link.commands);
        tell_commands(console, plan.value->commands);
        for (const auto& note : plan.value->notes) console.out << "note: " << note << "\n";
        tell_of_unchecked_networks(setup, engine);
        tell_of_reverse_zones(setup);
        return exit_ok;
    });
}

}  // namespace agent::cli
