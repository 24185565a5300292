#include "agent/base/model/field_json.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/whole_number.hpp"
#include "coord/base/encoding.hpp"
#include "modules/fleet/commands/commands.hpp"
#include "modules/fleet/commands/job_follower.hpp"
#include "modules/fleet/commands/job_lines.hpp"
#include "modules/fleet/commands/job_tables.hpp"
#include "modules/fleet/commands/progress_report.hpp"
#include "modules/fleet/commands/share_tables.hpp"
#include "modules/fleet/jobs/allowed_command.hpp"

#include <CLI/CLI.hpp>
#include <limits>
#include <memory>

namespace agent::cli::fleet {
namespace {

constexpr std::size_t ended_jobs_shown = 10;
constexpr std::size_t parts_shown = 20;

struct JobsOptions {
    JobFlags flags;
    bool all = false;
    bool follows = false;
    std::int64_t id = 0;
    std::string command;
    std::vector<std::string> params;  // "instance=a"

    [[nodiscard]] ApiClient api() const { return ApiClient(flags.http_addr); }
    [[nodiscard]] std::string job_route() const { return "/v1/roster/jobs/" + std::to_string(id); }
};

// Shares work where jobs are off, too.
ApiResult ask_for_jobs(const Console& console, const JobsOptions& options) {
    constexpr int jobs_are_off = 501;
    auto reply = options.api().get("/v1/roster/jobs");
    const auto* failure = std::get_if<ApiFailure>(&reply);
    if (failure == nullptr || failure->status != jobs_are_off) return reply;
    auto of_shares = options.api().get("/v1/roster/shares");
    auto* listed = std::get_if<net::HttpReply>(&of_shares);
    if (listed == nullptr || listed->body.starts_with("[]")) return reply;
    complain(console, "jobs", *failure);
    listed->body = R"({"Jobs":[],"Progress":[]})";
    return of_shares;
}

// Without the core, and from an agent of an earlier release, jobs are listed without shares.
int list_jobs(const Console& console, const JobsOptions& options) {
    auto reply = ask_for_jobs(console, options);
    auto read = read_object(reply, read_jobs);
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return complain(console, "jobs", *failure);
    const bool is_old = warn_if_old(console, "jobs", reply);
    const auto of_shares = is_old ? ApiFailure() : options.api().get("/v1/roster/shares");
    const auto listed = read_objects(of_shares, read_share);
    const auto* shares = std::get_if<std::vector<ShownShare>>(&listed);
    if (options.flags.json) {
        if (shares != nullptr) {
            auto& body = std::get<net::HttpReply>(reply).body;
            auto all = boost::json::parse(body);
            all.as_object()["Shares"] =
                boost::json::parse(std::get<net::HttpReply>(of_shares).body);
            body = boost::json::serialize(all);
        }
        return print_json(console, reply);
    }
    auto& jobs = std::get<ShownJobs>(read);
    const auto work = shares == nullptr ? "" : format_shares(*shares, jobs.progress);
    if (!options.all) thin_out_parts(jobs.progress, parts_shown);
    const auto ended_max = options.all ? std::numeric_limits<std::size_t>::max() : ended_jobs_shown;
    auto text = format_jobs(console, jobs, ended_max);
    text += (text.empty() || work.empty() ? "" : "\n") + work;
    console.out << (text.empty() ? "no jobs\n" : text);
    return exit_ok;
}

int run_job(const Console& console, const JobsOptions& options) {
    const auto misused = [&](std::string why) {
        return complain(console, "jobs run", {exit_usage, std::move(why)});
    };
    if (options.flags.targets.on.empty())
        return misused("say where with --on, such as --on service=web, --on host1 or --on all");
    jobs::Params params;
    for (const auto& param : options.params) {
        const auto equals = param.find('=');
        if (equals == std::string::npos)
            return misused(
                "each parameter must be NAME=VALUE. For several hosts, write --on host1,host2");
        if (!params.emplace(param.substr(0, equals), param.substr(equals + 1)).second)
            return misused("the parameter " + printable(param.substr(0, equals)) +
                           " is given twice");
    }
    if (const auto valid = jobs::check_params(params); valid.failed()) return misused(valid.why());
    auto targets = options.flags.targets;
    targets.pause = net::parse_duration(options.flags.pause).value_or(std::chrono::seconds(0));
    auto body = targets_json(targets);
    body["Params"] = value_json(params, &Keys::consul);
    const auto answer =
        options.api().put("/v1/roster/commands/" + coord::percent_encode(options.command),
                          boost::json::serialize(body));
    return follow_new_job(console, "jobs run", options.flags, answer);
}

int show_job(const Console& console, const JobsOptions& options) {
    const auto reply = options.api().get(options.job_route());
    const auto read = read_object(reply, read_job);
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return complain(console, "jobs show", *failure);
    if (options.follows) return follow_job(console, "jobs show", options.flags, options.id);
    warn_if_old(console, "jobs show", reply);
    if (options.flags.json) return print_json(console, reply);
    console.out << format_job(console, std::get<ShownJob>(read));
    return exit_ok;
}

int cancel_job(const Console& console, const JobsOptions& options) {
    const auto reply = options.api().send("DELETE", options.job_route());
    if (const auto* failure = std::get_if<ApiFailure>(&reply))
        return complain(console, "jobs cancel", *failure);
    console.out << "cancelled job " << options.id
                << ": no further host begins, and running commands are stopped\n";
    return exit_ok;
}

int list_allowed_commands(const Console& console, const JobsOptions& options) {
    const auto reply = options.api().get("/v1/roster/commands");
    const auto read = read_objects(reply, read_allowed_command);
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return complain(console, "jobs commands", *failure);
    warn_if_partial(console, "jobs commands", reply);
    if (options.flags.json) return print_json(console, reply);
    console.out << format_commands(std::get<std::vector<ShownCommand>>(read));
    return exit_ok;
}

// Makes `act` the command unless a subcommand is chosen, and returns its options.
JobsOptions&
on_choice(CLI::App& command, Choice& choice, int (*act)(const Console&, const JobsOptions&)) {
    const auto options = std::make_shared<JobsOptions>();
    command.callback([&command, options, &choice, act] {
        if (!command.get_subcommands().empty()) return;
        choice.command = [options, &console = choice.console, act] {
            return act(console, *options);
        };
    });
    return *options;
}

void add_job_number(CLI::App& command, JobsOptions& options) {
    command.add_option("job", options.id, "The job's number")
        ->type_name("JOB")
        ->required()
        ->transform(whole_number(1, std::numeric_limits<jobs::Number>::max()));
}

void add_listing_flags(CLI::App& command, JobsOptions& options) {
    command.add_flag("--json", options.flags.json, "Print the agent's reply as JSON");
    add_http_addr(command, options.flags.http_addr);
}

void add_jobs_run(CLI::App& jobs, Choice& choice) {
    auto& command = *jobs.add_subcommand("run", "Run a command on the hosts that allow it");
    command.footer(
        R"(Each host lists the commands that it allows under [[command]] in its own
configuration. A host is done when the command has succeeded and the host's
instances are back in service. The job continues if you interrupt this command;
'roster jobs cancel' stops it.

Exits with 0 if every host is done, with 1 if not, and with 75 if --wait has
run out.)");
    auto& options = on_choice(command, choice, run_job);
    command
        .add_option(
            "command", options.command, "The command's name, as 'roster jobs commands' lists it")
        ->type_name("COMMAND")
        ->check(check_plain_name)
        ->required();
    command.add_option("params", options.params, "The command's parameters")
        ->type_name("NAME=VALUE");
    add_job_flags(command, options.flags);
    add_duration(command,
                 "--pause",
                 options.flags.pause,
                 "How long each host of a batch waits after its instances are back and warm, so "
                 "that clients find them again",
                 "30s");
    command.get_option("--pause")->needs("--batch");
}

}  // namespace

void add_jobs_command(CLI::App& app, Choice& choice) {
    auto& jobs =
        *app.add_subcommand("jobs", "List jobs and their progress, or run a command on many hosts");
    jobs.require_subcommand(0, 1);
    auto& listing = on_choice(jobs, choice, list_jobs);
    jobs.add_flag("--all",
                  listing.all,
                  "List all jobs, and not only the last ten; also list all parts of shares");
    add_listing_flags(jobs, listing);

    add_jobs_run(jobs, choice);

    auto& show =
        *jobs.add_subcommand("show", "Show the state and the output of each host of a job");
    auto& showing = on_choice(show, choice, show_job);
    add_job_number(show, showing);
    show.add_flag(
        "--follow,-f", showing.follows, "Follow the job until it ends, and exit with its result");
    add_listing_flags(show, showing);

    auto& cancel = *jobs.add_subcommand("cancel", "Stop a job");
    auto& cancelling = on_choice(cancel, choice, cancel_job);
    add_job_number(cancel, cancelling);
    add_http_addr(cancel, cancelling.flags.http_addr);

    auto& allowed = *jobs.add_subcommand("commands", "List which hosts allow which commands");
    add_listing_flags(allowed, on_choice(allowed, choice, list_allowed_commands));

    add_progress_command(jobs, choice);
}

}  // namespace agent::cli::fleet
