#include "agent/cli/commands.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/whole_number.hpp"
#include "coord/base/encoding.hpp"
#include "modules/fleet/commands/commands.hpp"
#include "modules/fleet/commands/job_lines.hpp"
#include "modules/fleet/commands/local_files.hpp"
#include "modules/fleet/commands/push_follower.hpp"
#include "modules/fleet/commands/set_tables.hpp"
#include "modules/fleet/commands/version_diff.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <limits>
#include <memory>

namespace agent::cli::fleet {
namespace {

struct FilesOptions {
    JobFlags flags;
    std::string set;
    std::vector<std::string> paths;
    std::string base;               // of relative paths
    std::vector<std::string> keys;  // "NAME=KEY"
    bool keeps = false;
    bool overwrites = false;
    std::int64_t from = 0;  // versions; 0: the default
    std::int64_t to = 0;

    [[nodiscard]] ApiClient api() const { return ApiClient(flags.http_addr); }
    [[nodiscard]] std::string route() const {
        return "/v1/roster/files/" + coord::percent_encode(set);
    }
};

// ---- looking

int list_sets(const Console& console, const FilesOptions& options) {
    const auto reply = options.api().get("/v1/roster/files");
    const auto sets = read_objects(reply, read_set);
    if (const auto* failure = std::get_if<ApiFailure>(&sets))
        return complain(console, "files", *failure);
    warn_if_old(console, "files", reply);
    if (options.flags.json) return print_json(console, reply);
    console.out << format_sets(console, std::get<std::vector<ShownSet>>(sets));
    return exit_ok;
}

int show_set(const Console& console, const FilesOptions& options, bool is_history) {
    const auto* const command = is_history ? "files history" : "files status";
    const auto reply = options.api().get(options.route());
    const auto read = read_object(reply, read_set);
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return complain(console, command, *failure);
    warn_if_old(console, command, reply);
    const auto& set = std::get<ShownSet>(read);
    if (options.flags.json)
        print_json(console, reply);
    else
        console.out << (is_history ? format_history(console, set) : format_set(console, set));
    const bool is_well = set.counts.size() == set.counts.count("active") + set.counts.count("away");
    return is_history || is_well ? exit_ok : exit_failed;
}

int show_set_status(const Console& console, const FilesOptions& options) {
    return show_set(console, options, false);
}
int show_set_history(const Console& console, const FilesOptions& options) {
    return show_set(console, options, true);
}

// ---- comparing

NamedFiles read_version(const JsonReader& in) {
    require(in, "Files");
    NamedFiles version{"v" + std::to_string(in.number("Version")), {}};
    const auto* const all = in.find("Files");
    if (all == nullptr || !all->is_object()) return version;
    for (const auto& [name, value] : all->get_object()) {
        const JsonReader file(value, in.error());
        version.files[name] = {coord::from_base64(file.text("Content")).value_or(""),
                               file.flag("Executable")};
    }
    return version;
}

// Version 0 has no files.
std::variant<NamedFiles, ApiFailure> fetch_version(const FilesOptions& options,
                                                   std::int64_t number) {
    if (number == 0) return NamedFiles();
    return read_object(options.api().get(options.route() + "?version=" + std::to_string(number)),
                       read_version);
}

// The version that was activated before `version` was last pushed; 0: none.
std::int64_t find_before(const ShownSet& set, std::int64_t version) {
    const auto& pushes = set.history;
    const auto last = std::find_if(
        pushes.begin(), pushes.end(), [&](const auto& push) { return push.version == version; });
    const auto before = std::find_if(last, pushes.end(), [&](const auto& push) {
        return push.version != version && push.outcome == "activated";
    });
    return before == pushes.end() ? 0 : before->version;
}

std::variant<std::string, ApiFailure> compare_set(const FilesOptions& options) {
    const auto read = read_object(options.api().get(options.route()), read_set);
    if (const auto* failure = std::get_if<ApiFailure>(&read)) return *failure;
    const auto& set = std::get<ShownSet>(read);
    const bool is_local = !options.paths.empty();
    if (!is_local && options.from == 0 && options.to == 0 && set.history.empty())
        return ApiFailure{exit_not_found, "the set \"" + options.set + "\" was never pushed"};
    const auto newer = options.to != 0 ? options.to : set.last.version;
    const auto older = is_local ? set.version : find_before(set, newer);
    const auto from = fetch_version(options, options.from != 0 ? options.from : older);
    auto to = fetch_version(options, is_local ? 0 : newer);
    if (const auto* failure = std::get_if<ApiFailure>(&from)) return *failure;
    if (const auto* failure = std::get_if<ApiFailure>(&to)) return *failure;
    const auto& before = std::get<NamedFiles>(from);
    if (is_local) {
        auto local = read_local_files(options.base, options.paths);
        if (!local.value) return ApiFailure{exit_failed, local.error};
        to = NamedFiles{"new",
                        files::combine(std::move(local.value->files),
                                       options.keeps ? before.files : files::Files())};
    }
    auto lines = diff_versions(before, std::get<NamedFiles>(to));
    if (!lines.value) return ApiFailure{exit_failed, lines.error};
    return std::move(*lines.value);
}

int diff_set(const Console& console, const FilesOptions& options) {
    auto compared = compare_set(options);
    if (const auto* failure = std::get_if<ApiFailure>(&compared))
        return complain(console, "files diff", *failure);
    console.out << printable(std::get<std::string>(compared), "\n\t");
    return exit_ok;
}

// ---- pushing

int send_push(const Console& console,
              const std::string& command,
              const FilesOptions& options,
              boost::json::object body) {
    for (const auto& [key, value] : targets_json(options.flags.targets)) body[key] = value;
    body["Overwrite"] = options.overwrites;
    return follow_push(console,
                       command,
                       options.flags,
                       options.api().put(options.route(), boost::json::serialize(body)));
}

int push_set(const Console& console, const FilesOptions& options) {
    const auto refuse = [&](ExitCode code, std::string why) {
        return complain(console, "files push", {code, std::move(why)});
    };
    if (options.paths.empty() && options.keys.empty())
        return refuse(exit_usage, "name the files and folders to push, or use --from-key");
    const auto local = read_local_files(options.base, options.paths);
    if (!local.value) return refuse(exit_failed, local.error);
    if (const auto valid = check_files(files::combine(local.value->files));
        !options.paths.empty() && valid.failed())
        return refuse(exit_failed, valid.why());
    for (const auto& link : local.value->links)
        console.err << "roster files push: " << printable(link) << "\n";
    boost::json::object all;
    for (const auto& [name, file] : local.value->files)
        all[name] = {{"Content", coord::to_base64(file.content)},
                     {"Executable", file.is_executable}};
    for (const auto& pair : options.keys) {
        const auto equals = pair.find('=');
        if (equals == std::string::npos || equals + 1 == pair.size())
            return refuse(exit_usage, "--from-key must be NAME=KEY, such as color.txt=app/color");
        if (const auto checked = check_file_name(pair.substr(0, equals)); checked.failed())
            return refuse(exit_usage, checked.why());
        if (!all.emplace(pair.substr(0, equals),
                         boost::json::object{{"FromKey", pair.substr(equals + 1)}})
                 .second)
            return refuse(exit_usage, "two files have the name " + pair.substr(0, equals));
    }
    return send_push(
        console, "files push", options, {{"Files", std::move(all)}, {"Keep", options.keeps}});
}

int roll_set_back(const Console& console, const FilesOptions& options) {
    return send_push(console, "files rollback", options, {{"Rollback", options.to}});
}

// ---- the commands

using FilesAction = int (*)(const Console&, const FilesOptions&);

// `roster files --http-addr A push` must not push to another agent.
void take_flags_of_files(const CLI::App& files, JobFlags& flags) {
    for (const auto* typed : files.parse_order()) {
        if (typed->check_lname("json")) flags.json = true;
        if (typed->check_lname("http-addr")) flags.http_addr = typed->as<std::string>();
    }
}

FilesOptions& choose_files_action(CLI::App& command, Choice& choice, FilesAction action) {
    const auto options = std::make_shared<FilesOptions>();
    command.callback([&command, &choice, options, action] {
        if (!command.get_subcommands().empty()) return;
        if (action != list_sets) take_flags_of_files(*command.get_parent(), options->flags);
        choice.command = [options, action, &console = choice.console] {
            return action(console, *options);
        };
    });
    if (action != list_sets)
        command.add_option("set", options->set, "The name of the set of files")
            ->type_name("SET")
            ->check(check_plain_name)
            ->required();
    return *options;
}

void add_looking(CLI::App& command, Choice& choice, FilesAction action) {
    auto& options = choose_files_action(command, choice, action);
    command.add_flag("--json", options.flags.json, "Print the agent's reply as JSON");
    add_http_addr(command, options.flags.http_addr);
}

CLI::Option* add_paths(CLI::App& command, FilesOptions& options) {
    command.add_option("--directory,-C", options.base, "The folder that the paths start from")
        ->type_name("DIR");
    command.add_flag("--keep",
                     options.keeps,
                     "Keep the other files of the current version, besides those in PATH");
    return command.add_option("paths", options.paths, "The files and folders of the new version")
        ->type_name("PATH");
}

CLI::Option* add_version_number(CLI::App& command,
                                const std::string& name,
                                std::int64_t& to,
                                const std::string& description) {
    return command.add_option(name, to, description)
        ->type_name("VERSION")
        ->transform(whole_number(1, std::numeric_limits<std::uint32_t>::max()));
}

void add_pushing(CLI::App& command, FilesOptions& options) {
    command.footer(
        R"(Every host stages the version and checks it. The version is activated only if
all hosts agree, and is withdrawn again if a host fails to reload. The push
continues if you interrupt this command; 'roster jobs cancel' stops it.

Exits with 0 if the version is active, with 1 if no file was touched, with 4 if
no host takes the set, and with 5 if the version was withdrawn. The exit code is
6 if hosts stopped answering after they had agreed, and 75 if --wait has run
out.)");
    command.add_flag("--overwrite",
                     options.overwrites,
                     "Replace files that were edited by hand, and set the edited files aside");
    add_job_flags(command, options.flags);
}

}  // namespace

void add_files_command(CLI::App& app, Choice& choice) {
    auto& files =
        *app.add_subcommand("files", "List sets of files, or push files to all hosts at once");
    files.require_subcommand(0, 1);
    add_looking(files, choice, list_sets);

    auto& push = *files.add_subcommand(
        "push", "Create a new version, and activate it on all hosts or on none");
    auto& pushed = choose_files_action(push, choice, push_set);
    add_paths(push, pushed);
    push.add_option("--from-key", pushed.keys, "Make the file NAME from the value of KEY")
        ->type_name("NAME=KEY")
        ->allow_extra_args(false);
    add_pushing(push, pushed);

    auto& status = *files.add_subcommand("status", "Show which version each host has");
    status.footer("Exits with 1 if a host is behind, has failed, or has files that were edited.");
    add_looking(status, choice, show_set_status);
    add_looking(*files.add_subcommand("history", "List who pushed which version, and why"),
                choice,
                show_set_history);

    auto& diff = *files.add_subcommand(
        "diff", "Show what the last push changed, or what PATHs would change");
    auto& compared = choose_files_action(diff, choice, diff_set);
    auto* const paths = add_paths(diff, compared);
    add_version_number(diff, "--from", compared.from, "The older version");
    add_version_number(diff, "--to", compared.to, "The newer version; not with PATH")
        ->excludes(paths);
    diff.get_option("--keep")->needs(paths);
    diff.get_option("--directory")->needs(paths);
    add_http_addr(diff, compared.flags.http_addr);

    auto& rollback = *files.add_subcommand("rollback", "Push an earlier version again");
    auto& earlier = choose_files_action(rollback, choice, roll_set_back);
    add_version_number(
        rollback,
        "version",
        earlier.to,
        "The version to push (default: the version before the last one that was activated)");
    add_pushing(rollback, earlier);
}

}  // namespace agent::cli::fleet
