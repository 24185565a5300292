#include "agent/base/host/runner.hpp"
#include "agent/base/model/process_label.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/programs/kept_key.hpp"
#include "agent/cli/programs/kept_registration.hpp"
#include "agent/cli/programs/key_environment.hpp"
#include "agent/cli/programs/restart_permit.hpp"
#include "agent/cli/services/service_flags.hpp"
#include "agent/cli/stored_keys.hpp"

#include <CLI/CLI.hpp>
#include <memory>
#include <optional>
#include <utility>

namespace agent::cli {
namespace {

// Between SIGTERM and SIGKILL, when the program is restarted.
constexpr std::chrono::seconds restart_patience{10};
constexpr std::chrono::milliseconds permit_pause{500};
// A program that does not serve by then is no longer planned work.
constexpr std::chrono::minutes permit_held_max{2};

struct RunOptions {
    std::string http_addr;
    ServiceFlags service;
    std::string key;
    std::string value;
    std::vector<std::string> variables;  // "NAME=KEY"
    std::string signal;                  // when they change; empty: restart the program
    bool force = false;                  // restart it whatever the gate says
    std::string restart_wait = "10m";    // at the gate
    std::vector<std::string> program;
};

// Runs a program, and keeps its service, its key and its variables meanwhile.
class RegisteredRun {
public:
    RegisteredRun(const Console& console,
                  const RunOptions& options,
                  std::optional<ServiceDefinition> service)
        : console_(console),
          options_(options),
          environment_(io_, console, options.http_addr, options.variables) {
        if (!options.key.empty()) {
            const auto label = label_of(options.program);
            const auto& value = options.value.empty() ? label.host : options.value;
            entries_.push_back(std::make_unique<KeptKey>(
                io_, console_, options.http_addr, KeyToKeep{options.key, value, encode(label)}));
        }
        if (service)
            permit_.emplace(io_,
                            console_,
                            RestartPermit::Options{options.http_addr,
                                                   service->id,
                                                   options.force,
                                                   *net::parse_duration(options.restart_wait)});
        if (service)
            entries_.push_back(std::make_unique<KeptRegistration>(
                io_, console_, "run", options.http_addr, std::move(*service)));
    }

    int run() {
        coord::spawn(io_, "run", [this]() -> coord::Task<void> {
            code_ = co_await run_with_variables();
            io_.stop();
        });
        io_.run();
        return code_;
    }

private:
    coord::Task<int> run_with_variables() {
        const auto unread = co_await environment_.read();
        if (unread) co_return complain(console_, "run", *unread);
        environment_.follow([this] { take_variables(); });
        int code = co_await run_program();
        while (is_restarting_ && !runner_->is_told_to_end()) {
            runner_.reset();
            is_restarting_ = false;
            code = co_await run_program();
        }
        co_return code;
    }

    coord::Task<int> run_program() {
        for (const auto& entry : entries_) {
            const auto refusal = co_await entry->begin();
            if (!refusal) continue;
            co_await leave();
            co_return complain(console_, "run", *refusal);
        }
        const auto code = co_await run_registered();
        if (!is_restarting_ && !runner_->is_told_to_end())
            for (const auto& entry : entries_) entry->exited(code);
        co_await leave();
        if (is_restarting_ && !runner_->is_told_to_end()) co_return code;
        for (const auto& entry : entries_) co_await entry->finish();
        co_return code;
    }

    coord::Task<int> run_registered() {
        give_variables();
        runner_.emplace(io_,
                        host::RunnerOptions{.program = options_.program,
                                            .environment = given_,
                                            .before_end = [this] { return leave(); }});
        const auto started = runner_->start();
        if (started.failed()) co_return complain(console_, "run", {exit_cannot_run, started.why()});
        for (const auto& entry : entries_) entry->started();
        is_running_ = true;
        const auto code = co_await runner_->wait();
        is_running_ = false;
        deadline_.cancel();
        co_return code;
    }

    void give_variables() {
        if (const auto keys = environment_.find_changed_keys(given_); !keys.empty())
            for (const auto& entry : entries_) entry->keys_changed(keys);
        given_ = environment_.variables();
    }

    // A program that has yet to start gets the new values anyway.
    void take_variables() {
        if (!is_outdated()) return;
        if (const auto signal = parse_signal_name(options_.signal)) {
            give_variables();
            return runner_->send(*signal);
        }
        if (!permit_) return restart();
        if (!std::exchange(is_at_gate_, true)) coord::spawn(io_, "permit", restart_with_permit());
    }

    [[nodiscard]] bool may_restart() const {
        return is_running_ && !is_restarting_ && !runner_->is_told_to_end();
    }

    [[nodiscard]] bool is_outdated() const {
        return may_restart() && environment_.variables() != given_;
    }

    coord::Task<void> restart_with_permit() {
        while (is_outdated()) {
            const bool is_granted = co_await permit_->take(environment_.last_change());
            if (!is_granted) {
                co_await pause();
            } else if (is_outdated()) {
                co_await permit_->drain();
                if (may_restart()) restart();  // even if the old value is back: that ends the drain
                co_await hold_permit();
            }
            if (is_granted || !is_outdated()) co_await permit_->release();
        }
        is_at_gate_ = false;
    }

    // Returns when the new program serves, or needs a restart itself.
    coord::Task<void> hold_permit() {
        const auto end = std::chrono::steady_clock::now() + permit_held_max;
        for (;;) {
            co_await pause();
            const bool has_started = is_running_ && !is_restarting_;
            const bool is_needed = co_await permit_->renew();
            if (has_started && (!is_needed || is_outdated())) co_return;
            if (std::chrono::steady_clock::now() >= end) co_return;
        }
    }

    coord::Task<void> pause() {
        boost::asio::steady_timer timer(io_, permit_pause);
        co_await timer.async_wait(coord::use_tuple);
    }

    void restart() {
        console_.err << "roster run: a key has changed: restarting "
                     << printable(options_.program.front()) << std::endl;
        is_restarting_ = true;
        coord::spawn(io_, "restart", end_program());
    }

    coord::Task<void> end_program() {
        const auto must_end = [this] { return is_running_ && is_restarting_; };
        co_await leave();
        if (!must_end()) co_return;
        runner_->send(SIGTERM);
        deadline_.expires_after(restart_patience);
        co_await deadline_.async_wait(coord::use_tuple);
        if (must_end()) runner_->kill_all();
    }

    // The service leaves first, so that no client comes to a program that stops.
    coord::Task<void> leave() {
        for (auto entry = entries_.rbegin(); entry != entries_.rend(); ++entry)
            co_await (*entry)->end();
    }

    const Console& console_;
    const RunOptions& options_;
    boost::asio::io_context io_;
    std::vector<std::unique_ptr<KeptEntry>> entries_;
    KeyEnvironment environment_;
    KeyEnvironment::Variables given_;     // what the program was last told
    std::optional<host::Runner> runner_;  // a new one for each start
    boost::asio::steady_timer deadline_{io_};
    std::optional<RestartPermit> permit_;  // only with a service
    bool is_at_gate_ = false;              // it waits for the permit, or holds it
    bool is_running_ = false;
    bool is_restarting_ = false;
    int code_ = exit_ok;
};

int run(const Console& console, const RunOptions& options) {
    if (const auto warning = warn_of_slash(options.key); !warning.empty())
        console.err << "roster run: warning: " << warning << "\n" << std::flush;
    if (options.service.definition.name.empty())
        return RegisteredRun(console, options, std::nullopt).run();
    auto service = read_service(options.service);
    if (const auto* failure = std::get_if<ApiFailure>(&service))
        return complain(console, "run", *failure);
    auto& definition = std::get<ServiceDefinition>(service);
    if (definition.id.empty()) {
        definition.id = definition.name;
        if (definition.port != 0) definition.id += "-" + std::to_string(definition.port);
    }
    return RegisteredRun(console, options, std::move(definition)).run();
}

void add_variable_flags(CLI::App& command, RunOptions& options) {
    auto* variables = command
                          .add_option("--env",
                                      options.variables,
                                      "Set the environment variable NAME to the value of KEY")
                          ->type_name("NAME=KEY")
                          ->allow_extra_args(false)
                          ->check(find_variable_fault);
    command
        .add_option("--signal",
                    options.signal,
                    "Send this signal when a key of --env changes (default: restart the program)")
        ->type_name("SIGNAL")
        ->needs(variables)
        ->check([](const std::string& text) {
            return std::string(parse_signal_name(text) ? "" : "must be a signal, such as HUP");
        });
    command
        .add_flag("--force",
                  options.force,
                  "When a key of --env changes, restart at once, and not one instance at a time")
        ->needs(variables);
    add_duration(command,
                 "--restart-wait",
                 options.restart_wait,
                 "How long a restart for --env may wait for its turn (default: 10m)",
                 "2m");
    command.get_option("--restart-wait")->needs(variables);
}

}  // namespace

void add_run_command(CLI::App& app, Choice& choice) {
    auto* command = app.add_subcommand(
        "run", "Run a program as a service, with a key of its own, or with keys as variables");
    command->footer(
        R"('roster run' passes its signals on to the program. It deregisters the service
before it passes on SIGTERM. If 'roster run' is killed, the key of --key
disappears within 20s.

Exits with the program's exit code, with 128 + N if signal N ended the program,
and with 127 if the program cannot be started. The program is not started if
the agent refuses the service or another program has the key (exit code 1), or
if a key of --env does not exist (exit code 4).

Example:
  roster run --name web --port 8080 -- python3 -m http.server 8080)");
    const auto options = std::make_shared<RunOptions>();
    auto* name = add_service_flags(*command, options->service);
    command->get_option("--id")->description(
        "The instance's id, unique on this host (default: NAME-PORT)");
    auto* key = command
                    ->add_option("--key",
                                 options->key,
                                 "Create this key, which exists only while the program runs")
                    ->type_name("KEY")
                    ->check([](const std::string& text) {
                        return text.empty() ? std::string("must not be empty") : std::string();
                    });
    command->add_option("--value", options->value, "The value of --key (default: this host's name)")
        ->type_name("VALUE")
        ->needs(key);
    add_variable_flags(*command, *options);
    command->add_option("program", options->program, "The program and its arguments, after --")
        ->type_name("PROGRAM")
        ->required();
    add_http_addr(*command, options->http_addr);
    command->callback([options, name, key, &choice] {
        if (name->count() + key->count() + options->variables.size() == 0)
            throw CLI::RequiredError("--name, --key or --env");
        if (options->variables.size() > key_variables_max)
            throw CLI::ValidationError("--env", "may be given at most 100 times");
        choice.command = [options, &console = choice.console] { return run(console, *options); };
    });
}

}  // namespace agent::cli
