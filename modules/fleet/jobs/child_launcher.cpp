#include "modules/fleet/jobs/child_launcher.hpp"

#include "agent/base/config/config.hpp"
#include "agent/base/host/trusted_config.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/base/net/short_duration.hpp"
#include "modules/fleet/jobs/allowed_command.hpp"
#include "modules/fleet/jobs/settings.hpp"

#include <boost/asio/steady_timer.hpp>

#include <array>
#include <csignal>
#include <pwd.h>
#include <unistd.h>
#include <utility>

namespace agent::jobs {
namespace {

// Returns the words that start a program as `user`, a name or a number; none for our own user.
// Another user gets `variables` instead of our environment, which may hold secrets.
Parsed<std::vector<std::string>>
words_to_become(const std::string& user,
                const std::vector<std::pair<std::string, std::string>>& variables) {
    std::vector<std::string> words;
    if (user.empty() || user == std::to_string(::geteuid())) return {words, {}};
    ::passwd entry{};
    ::passwd* found = nullptr;
    std::array<char, 16384> texts{};
    if (const auto number = net::parse_decimal(user); !number)
        ::getpwnam_r(user.c_str(), &entry, texts.data(), texts.size(), &found);
    else if (std::in_range<::uid_t>(*number))
        ::getpwuid_r(static_cast<::uid_t>(*number), &entry, texts.data(), texts.size(), &found);
    if (found == nullptr) return {{}, "the host has no user \"" + user + "\""};
    if (entry.pw_uid == ::geteuid()) return {words, {}};
    if (::geteuid() != 0)
        return {{},
                "without systemd, only an agent that runs as root can run it as \"" + user + "\""};
    words = {"/usr/bin/env",
             "-i",
             "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
             std::string("HOME=") + entry.pw_dir,
             std::string("USER=") + entry.pw_name,
             std::string("LOGNAME=") + entry.pw_name};
    for (const auto& [name, value] : variables) words.push_back(name + "=" + value);
    words.insert(words.end(),
                 {"setpriv",
                  "--reuid=" + std::to_string(entry.pw_uid),
                  "--regid=" + std::to_string(entry.pw_gid),
                  "--init-groups",
                  "--"});
    return {words, {}};
}

// Reads the configuration and the users of the host. The result's `run` changes the user itself.
Parsed<CommandConfig> prepare_child(const std::filesystem::path& config,
                                    const RunRequest& request,
                                    const std::string& api) {
    const auto trusted = host::read_trusted_config(config);
    if (!trusted.value) return {{}, trusted.error};
    auto command = allow_command(trusted.value->modules.get<AllowedCommands>(), request);
    if (!command.value) return command;
    const auto become = words_to_become(command.value->user, environment_of(request, api));
    if (!become.value) return {{}, become.error};
    auto& run = command.value->run;
    run.insert(run.begin(), become.value->begin(), become.value->end());
    return command;
}

}  // namespace

struct ChildLauncher::Run : std::enable_shared_from_this<Run> {
    Run(boost::asio::io_context& io, std::shared_ptr<host::Child> made)
        : child(std::move(made)), deadline(io) {}

    static coord::Task<void> wait(std::shared_ptr<Run> self) {
        self->end = co_await self->child->wait();
        self->deadline.cancel();
    }

    void stop_after(std::chrono::milliseconds timeout) {
        deadline.expires_after(timeout);
        deadline.async_wait([self = shared_from_this(), timeout](const auto& cancelled) {
            if (cancelled || self->end) return;
            self->why_stopped = "timed out after " + net::short_duration(timeout);
            self->stop();
        });
    }

    void stop() {
        if (end || std::exchange(is_stopping, true)) return;
        child->send(SIGTERM);
        deadline.expires_after(stop_patience);
        deadline.async_wait([self = shared_from_this()](const auto& cancelled) {
            if (!cancelled) self->child->kill();
        });
    }

    // The cursor counts the bytes that the caller has got.
    [[nodiscard]] RunStatus look(const std::string& cursor) const {
        const auto& known = end ? *end : child->so_far();
        const auto seen = static_cast<std::size_t>(net::parse_decimal(cursor).value_or(0));
        const auto news = known.output_bytes - std::min(seen, known.output_bytes);
        RunStatus status{.state = end ? RunState::ended : RunState::running,
                         .output = known.output.substr(known.output.size() -
                                                       std::min(news, known.output.size())),
                         .output_bytes = static_cast<std::int64_t>(news),
                         .cursor = std::to_string(known.output_bytes)};
        if (!end) return status;
        if (end->signal == 0) status.exit_code = end->exit_code;
        status.error =
            why_stopped.empty() ? describe_exit(status.exit_code, end->signal) : why_stopped;
        return status;
    }

    std::shared_ptr<host::Child> child;
    boost::asio::steady_timer deadline;
    std::optional<host::ChildEnd> end;
    std::string why_stopped;
    bool is_stopping = false;
};

ChildLauncher::ChildLauncher(boost::asio::io_context& io, ChildLauncherOptions options)
    : io_(io), options_(std::move(options)) {}

ChildLauncher::~ChildLauncher() {
    for (const auto& [id, run] : runs_) run->child->kill();
}

coord::Task<RunStatus> ChildLauncher::call(RunRequest request) {
    RunStatus status{RunState::missing};
    const auto found = runs_.find(request.id);
    if (request.verb == RunVerb::check || request.verb == RunVerb::start) {
        const auto api = options_.find_api();
        auto command = co_await coord::on_disk(
            options_.disk, [&] { return prepare_child(options_.config, request, api); });
        status = start(request, std::move(command));
    } else if (found != runs_.end()) {
        const auto run = found->second;
        if (request.verb != RunVerb::look) run->stop();
        if (request.verb == RunVerb::release) runs_.erase(found);
        status = run->look(request.cursor);
    }
    status.boot = options_.clocks.boot_id();
    co_return status;
}

RunStatus ChildLauncher::start(const RunRequest& request, Parsed<CommandConfig> command) {
    if (!command.value) return {RunState::refused, std::move(command.error)};
    if (runs_.contains(request.id)) return {RunState::refused, "it has been started before"};
    if (request.verb == RunVerb::check) return {RunState::missing};
    host::ChildOptions child{.args = std::move(command.value->run),
                             .environment = environment_of(request, options_.find_api()),
                             .own_group = true,
                             .capture = true,
                             .output_bytes_max = output_bytes_max,
                             .keeps_daemons = true};
    const auto run =
        std::make_shared<Run>(io_, options_.programs.make_child(io_, std::move(child)));
    if (const auto started = run->child->start(); started.failed())
        return {RunState::ended, started.why()};
    runs_.emplace(request.id, run);
    run->stop_after(command.value->timeout);
    coord::spawn(io_, "command", Run::wait(run));
    return {RunState::running};
}

}  // namespace agent::jobs
