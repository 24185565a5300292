#include "agent/base/host/root_helper.hpp"
#include "agent/cli/commands.hpp"
#include "agent/discovery/connections/root_duty.hpp"
#include "agent/discovery/sinks/root_duty.hpp"

#include <CLI/CLI.hpp>
#include <memory>
#include <pwd.h>
#include <systemd/sd-daemon.h>

namespace agent::cli {
namespace {

namespace asio = boost::asio;

struct RootHelperArguments {
    std::string config = config::default_config;
    std::string user = "roster";
};

int run_root_helper(const Choice& choice, const RootHelperArguments& arguments) {
    const auto& console = choice.console;
    if (::sd_listen_fds(1) != 1 ||
        ::sd_is_socket_unix(SD_LISTEN_FDS_START, SOCK_STREAM, 1, nullptr, 0) <= 0) {
        console.err
            << "roster root-helper: only systemd can start this, through roster-host.socket\n";
        return exit_usage;
    }
    const auto* const user = ::getpwnam(arguments.user.c_str());
    if (user == nullptr) {
        console.err << "roster root-helper: unknown user " << printable(arguments.user) << "\n";
        return exit_failed;
    }
    host::RootHelperOptions options{.user = user->pw_uid,
                                    .urgent_duty = connections::root_duty_name};
    options.duties[connections::root_duty_name] = connections::make_root_duty(arguments.config);
    asio::io_context io;
    host::RootHelper::Acceptor acceptor(io, asio::local::stream_protocol(), SD_LISTEN_FDS_START);
    coord::ThreadPool pool(4);
    options.default_duty = sinks::make_root_duty(io, arguments.config);
    for (const auto add : choice.extensions.root_duties)
        add({io, pool, arguments.config, arguments.user, console.clock_ms, options.duties});
    host::RootHelper helper(io, std::move(acceptor), std::move(options));
    helper.start();
    io.run();
    return exit_ok;
}

}  // namespace

void add_root_helper_command(CLI::App& app, Choice& choice) {
    auto* command = app.add_subcommand("root-helper", "Do for the agent what needs root");
    const auto arguments = std::make_shared<RootHelperArguments>();
    command->add_option("--config,-c", arguments->config, "The agent's configuration file");
    command->add_option("--user", arguments->user, "The agent's user");
    command->callback([arguments, &choice] {
        choice.command = [arguments, &choice] { return run_root_helper(choice, *arguments); };
    });
}

}  // namespace agent::cli
