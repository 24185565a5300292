#include "tests/simulation/simulator/roster_processes.hpp"

#include "agent/cli/command_line.hpp"
#include "agent/main/daemon.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/log.hpp"
#include "coord/base/reporter.hpp"
#include "modules/list.hpp"
#include "tests/simulation/simulator/scheduler.hpp"
#include "tests/simulation/simulator/simulated_environment.hpp"

#include <boost/asio/post.hpp>

#include <csignal>
#include <sstream>
#include <sysexits.h>
#include <utility>

namespace simulation {
namespace {

struct Roster {
    Process process;
    std::ostringstream out = {};
    std::ostringstream err = {};
};

std::map<Id, Roster> rosters;

// The faults that main() looks for are in certificates and keys, which no simulated host configures.
std::vector<std::string> find_no_faults(const agent::config::Config& /*config*/) { return {}; }

int run_agent(Roster& roster, const agent::config::AgentArguments& arguments) {
    agent::config::ConfigFiles files(arguments, find_no_faults);
    auto configured = files.read();
    auto* const config = std::get_if<agent::config::Config>(&configured);
    if (config == nullptr) {
        for (const auto& error : std::get<std::vector<agent::config::ConfigError>>(configured))
            roster.err << format(error) << "\n";
        return 1;
    }
    coord::set_log_levels(config->log.level, config->log.levels);
    int code = 0;
    with_environment(roster.process.id, [&](const agent::host::Environment& environment) {
        using agent::main::Daemon;
        Daemon daemon(
            environment, agent::modules::program(), std::move(files), std::move(*config), {});
        roster.process.take_signal = [&](int signal) {
            boost::asio::post(environment.io, [&daemon, signal] { daemon.take_signal(signal); });
        };
        code = daemon.run() == Daemon::End::start_again ? EX_TEMPFAIL : 0;
        roster.process.take_signal = [](int /*signal*/) {};
    });
    return code;
}

int run_roster(Roster& roster, const std::vector<std::string>& arguments) try {
    const coord::ReporterScope scope(std::make_shared<coord::Reporter>(roster.process.host.name));
    const agent::cli::Console console{
        roster.out, roster.err, false, [] { return agent::host::linux_clocks().wall_ms(); }};
    const auto command = agent::cli::run_command_line(
        arguments, console, find_no_faults, agent::modules::program().command_line);
    const auto* const code = std::get_if<int>(&command);
    return code != nullptr ? *code
                           : run_agent(roster, std::get<agent::config::AgentArguments>(command));
} catch (const std::exception& error) {
    roster.process.take_signal = nullptr;
    roster.err << "roster: " << error.what() << "\n";
    return 1;
}

}  // namespace

void start_roster(Id id,
                  Host& host,
                  std::vector<std::string> arguments,
                  std::map<std::string, std::string> variables) {
    auto& roster = rosters.emplace(id, Roster{{host, static_cast<int>(id), std::move(variables)}})
                       .first->second;
    roster.process.report_end = [id, &roster](int code) {
        report(id,
               "exit",
               {{"code", code},
                {"out", coord::to_hex(roster.out.str())},
                {"err", coord::to_hex(roster.err.str())}});
    };
    start_thread(roster.process, [&roster, words = std::move(arguments)] {
        end_process(roster.process, run_roster(roster, words));
    });
}

void send_signal(Id id, int signal) {
    constexpr int code_of_signals = 128;
    auto& process = rosters.at(id).process;
    if (process.has_ended) return;
    if (signal == SIGSTOP || signal == SIGCONT) {
        process.is_stopped = signal == SIGSTOP;
        resume_threads();
    } else if (signal != SIGKILL && process.take_signal) {
        process.take_signal(signal);
    } else {
        end_process(process, code_of_signals + signal);
    }
}

}  // namespace simulation
