#include "agent/cli/commands.hpp"
#include "agent/cli/whole_number.hpp"
#include "modules/fleet/commands/commands.hpp"
#include "modules/fleet/commands/held_run.hpp"

#include <CLI/CLI.hpp>
#include <memory>

namespace agent::cli::fleet {
namespace {

struct ElectOptions {
    HeldRunOptions run;
    std::uint16_t port = 0;
};

// Only the elected program is registered.
ServiceDefinition leader_service(const ElectOptions& options) {
    ServiceDefinition service;
    service.name = options.run.name;
    service.id =
        options.run.name + "-" + (options.port == 0 ? "leader" : std::to_string(options.port));
    service.port = options.port;
    service.tags = {"leader"};
    return service;
}

}  // namespace

void add_elect_command(CLI::App& app, Choice& choice) {
    auto* command = app.add_subcommand(
        "elect", "Run a program on one host at a time, as the leader of a service");
    command->footer(
        "Run this on several hosts. The program starts on one of them, which is\n"
        "registered as a service with the tag 'leader': leader.NAME.service.<domain> is\n"
        "its DNS name. If that host or its connection to the core fails, the program is\n"
        "stopped there, and another host is elected. 'roster watch NAME' shows each\n"
        "change. The program finds ROSTER_FENCE in its environment, a number that grows\n"
        "with each leader. Returns the program's exit code when it ends by itself. For\n"
        "other exit codes, see 'roster lock --help'.");
    const auto options = std::make_shared<ElectOptions>();
    options->run.command = "elect";
    add_znode_name(*command, "The service's name", options->run.name);
    command->add_option("--port", options->port, "The port on which the program listens")
        ->type_name("PORT")
        ->transform(whole_number(1, 65535));
    command->add_option("program", options->run.program, "The program and its arguments, after --")
        ->type_name("PROGRAM")
        ->required();
    add_http_addr(*command, options->run.http_addr);
    command->callback([options, &choice] {
        options->run.service = leader_service(*options);
        choice.command = [options, &console = choice.console] {
            return run_while_held(console, options->run);
        };
    });
}

}  // namespace agent::cli::fleet
