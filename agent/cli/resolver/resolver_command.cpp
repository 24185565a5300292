#include "agent/cli/commands.hpp"
#include "agent/cli/resolver/host_network.hpp"
#include "agent/cli/resolver/kept_names.hpp"
#include "agent/cli/resolver/name_switch.hpp"
#include "agent/cli/resolver/resolver_findings.hpp"
#include "agent/cli/resolver/resolver_removal.hpp"
#include "agent/cli/resolver/resolver_setup.hpp"
#include "agent/cli/resolver/resolver_status.hpp"
#include "agent/cli/resolver/virtual_proof.hpp"
#include "agent/cli/resolver/virtual_setup.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>

namespace agent::cli {
namespace {

// Whether this server knows the agent's own node. Public servers are not asked: they must not learn its name.
bool knows(const std::string& server, const std::string& node_name) {
    return is_in(config::private_networks, server) &&
           !ask_agent({server, 53}, node_name).addresses.empty();
}

// Returns how to renew the link of an earlier release; empty if there is none.
std::string advise_on_old_link(const ResolverOptions& options) {
    auto old = our_files(options);
    std::erase_if(old, [](const auto& path) { return !is_old_link_file(path, read_file(path)); });
    if (old.empty()) return {};
    const std::string engine = is_ours(podman_file) ? "podman" : "docker";
    return "run 'roster resolver setup" +
           (old == std::vector{link_unit_file} ? " --for " + engine : "") + "' again";
}

int tell_status(const Console& console, const ResolverOptions& options) {
    const auto config = read_config(console, options);
    if (!config) return exit_failed;
    const auto agent = agent_dns(*config);
    if (!agent.value) return fail_resolver(console, "status", agent.error);
    const auto host = look_at_host(options);
    const auto node = node_name(*config);
    StatusQuestion question{*agent.value, node, detect(host), {}, host.has_link};
    for (const auto& path : our_files(options)) question.files.push_back(path.string());
    if (is_replaced(host)) question.files.push_back(resolv_conf_file.string());
    question.asks_dns =
        asks_dns(parse_name_switch(read_file(options.root / "etc/nsswitch.conf")), config->domain);
    question.before = look_before_resolver(options.root, config->domain);
    question.after.push_back(judge_resolv_conf(host.resolv_conf, *agent.value));
    for (const auto engine : {ContainerEngine::docker, ContainerEngine::podman}) {
        const auto dns = look_at(engine, options.root);
        if (!dns.is_there) continue;
        question.after.push_back(judge_engine(
            engine, dns, config->domain, [&](const auto& server) { return knows(server, node); }));
    }
    question.after.push_back(
        judge_virtual(config->connections, connections::find_hook(config->data_dir)));
    if (config->connections.is_virtual && question.after.back().advice.empty())
        question.after.back().advice = find_unusable_names(own_agent(options));
    question.loss = check_kept_names({console, options, *config, host}, *agent.value).why();
    if (const auto advice = advise_on_old_link(options); !advice.empty()) {
        question.after.push_back({link_name, "set up by an earlier release", advice});
        if (const auto own = compare_own_name({}, look_up_own_name()); own.failed())
            question.loss = own.why() + ": " + advice;
    }
    const auto status = find_status(question, ask_agent, ask_host);
    print_status(console, status, options.json);
    return status.code;
}

void add_config_option(CLI::App& command, ResolverOptions& options) {
    command.add_option("--config,-c", options.config, "The agent's configuration file")
        ->type_name("FILE")
        ->default_str("/etc/roster/roster.toml");
}

void add_agent_options(CLI::App& command, ResolverOptions& options) {
    add_config_option(command, options);
    command
        .add_option(
            "--domain", options.domain, "The domain to route to the agent (default: as configured)")
        ->type_name("DOMAIN")
        ->check([](const std::string& value) {
            return net::is_domain(value) ? std::string()
                                         : "must be a domain, found \"" + value + "\"";
        });
    command
        .add_option(
            "--dns-addr", options.dns_addr, "The agent's DNS address (default: as configured)")
        ->type_name("IP:PORT")
        ->check([](const std::string& value) {
            return net::is_listen_address(value) ? std::string()
                                                 : "must be IP:PORT, found \"" + value + "\"";
        });
}

void add_file_options(CLI::App& command, ResolverOptions& options) {
    command.add_flag("--print", options.print_only, "Print the changes, but do not make them");
    command
        .add_option(
            "--root",
            options.root,
            "Change the system image in this directory instead of this host, and run no commands")
        ->type_name("DIR")
        ->check(CLI::ExistingDirectory.description(""))
        ->capture_default_str();
    add_http_addr(command, options.http_addr);
}

}  // namespace

void add_resolver_command(CLI::App& app, Choice& choice) {
    auto* command =
        app.add_subcommand("resolver", "Let all programs on this host find services by name");
    command->footer(
        R"(Examples:
  roster resolver setup --print   Show what setup would change
  roster resolver setup           Make the changes; needs root)");
    command->require_subcommand(1);
    const auto options = std::make_shared<ResolverOptions>();
    const auto chosen = [options, &choice](int (*verb)(const Console&, const ResolverOptions&)) {
        return [options, &choice, verb] {
            choice.command = [options, &console = choice.console, verb] {
                return verb(console, *options);
            };
        };
    };

    auto* setup = command->add_subcommand(
        "setup", "Configure this host's resolver to ask the agent, and test it");
    auto names = host_resolver_names();
    for (const auto engine : {ContainerEngine::docker, ContainerEngine::podman})
        names.emplace_back(name_of(engine));
    setup
        ->add_option(
            "--for",
            options->resolver,
            "The resolver to configure: systemd-resolved, networkmanager, dnsmasq, unbound or "
            "resolv.conf; or docker or podman, for their containers (default: the resolver in use)")
        ->type_name("RESOLVER")
        ->check(CLI::IsMember(names).description(""));
    setup->add_flag(
        "--write",
        options->write,
        "With --for dnsmasq, unbound, networkmanager or resolv.conf: write the files instead of "
        "printing them");
    setup->add_flag("--virtual",
                    options->is_virtual,
                    "Also turn on NAME.virtual addresses and the closing of dead connections, and "
                    "test them; this restarts the agent");
    add_agent_options(*setup, *options);
    add_file_options(*setup, *options);
    setup->callback(chosen(set_up_resolver));

    auto* status = command->add_subcommand("status",
                                           "Show how this host looks up names, what to change, and "
                                           "whether programs find services");
    status->add_flag("--json", options->json, "Print JSON");
    add_agent_options(*status, *options);
    status->callback(chosen(tell_status));

    auto* remove = command->add_subcommand("remove", "Undo 'roster resolver setup'");
    add_config_option(*remove, *options);
    add_file_options(*remove, *options);
    remove->callback(chosen(remove_resolver_setup));
}

}  // namespace agent::cli
