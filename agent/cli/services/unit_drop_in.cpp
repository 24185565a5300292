#include "agent/cli/services/unit_drop_in.hpp"

#include "agent/base/config/agent_arguments.hpp"
#include "agent/base/config/config.hpp"
#include "agent/base/config/file.hpp"
#include "agent/base/config/unit_file.hpp"
#include "agent/base/config/unit_syntax.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/host_program.hpp"
#include "agent/cli/services/lookup_wait.hpp"
#include "agent/cli/services/unused_ports.hpp"
#include "coord/base/file.hpp"
#include "coord/base/parsed.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <sstream>
#include <stdexcept>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;

constexpr const char* drop_in_mark =
    "# Written by 'roster register --unit'; 'roster deregister --unit' removes it.\n";

constexpr const char* drop_in_name = "roster.conf";
// The renewed copy of the stop commands. systemd reads it right after the drop-in. It is a file of
// its own because the instances of a template share the drop-in, and because /etc may be read-only.
constexpr const char* renewal_name = "roster.conf.renewed.conf";
constexpr const char* runtime_units = "/run/systemd/system";
constexpr std::chrono::seconds show_patience{2};

fs::path drop_in_path(const std::string& unit) {
    return fs::path("/etc/systemd/system") / (unit + ".d") / drop_in_name;
}

// "web@*.service" for a template; any other name stays.
std::string with_instance(std::string unit, const char* instance) {
    if (const auto at = unit.find("@."); at != std::string::npos) unit.insert(at + 1, instance);
    return unit;
}

// Throws std::system_error.
void write_unit_file(const fs::path& path, const std::string& text) {
    ::umask(022);  // The agent must read the folder, and only root may change it.
    fs::create_directories(path.parent_path());
    coord::replace_file(path, drop_in_mark + text, 0644);
}

// Removes its folder as well, if nothing else is in it. Returns false if there is no such file.
bool remove_unit_file(const fs::path& path, std::error_code& error) {
    if (!fs::remove(path, error)) return false;
    std::error_code not_empty;
    fs::remove(path.parent_path(), not_empty);
    return true;
}

// Also those of a template's instances.
void remove_renewals(const std::string& unit) {
    const auto pattern = with_instance(unit, "*") + ".d";
    std::error_code error;
    std::vector<fs::path> folders;
    for (fs::directory_iterator entry(runtime_units, error), end; !error && entry != end;
         entry.increment(error))
        if (!config::match_unit(pattern, entry->path().filename().string(), {}).empty())
            folders.push_back(entry->path());
    for (const auto& folder : folders) remove_unit_file(folder / renewal_name, error);
}

// Returns the file of this host's agent that declares a service for the unit; empty: none.
std::string find_declaring_file(const std::vector<std::string>& names) {
    const auto declares = [&](const std::vector<ServiceDefinition>& services) {
        return std::ranges::any_of(services, [&](const auto& service) {
            return !service.unit.empty() &&
                   !config::match_unit(service.unit, names.front(), names).empty();
        });
    };
    const auto read = config::configure(config::AgentArguments());
    const auto* settings = std::get_if<config::Config>(&read);
    if (settings != nullptr && declares(settings->services)) return "the configuration";
    const auto folder = settings != nullptr
                            ? settings->services_dir
                            : fs::path(config::default_config).replace_filename("services.d");
    std::error_code error;
    for (fs::directory_iterator entry(folder, error), end; !error && entry != end;
         entry.increment(error)) {
        if (!config::is_services_file(entry->path())) continue;
        const auto loaded = config::load_services_file(entry->path());
        const auto* file = std::get_if<config::ServicesFile>(&loaded);
        if (file != nullptr && declares(file->services)) return entry->path().string();
    }
    return {};
}

// Drains the service before the unit's own stop commands and SIGTERM. '+' lets roster reach the agent from a
// sandboxed unit; with '-', a failure does not fail the unit.
std::string write_service(const std::string& others) {
    std::error_code unknown;
    const auto program = fs::read_symlink("/proc/self/exe", unknown).string();
    return "[Unit]\nAfter=roster.service\n[Service]\nExecStop=\nExecStop=-+" + program +
           " drain --unit %n --stopping --wait 10s\n" + others;
}

// Returns the services that the files of the unit, or of a template's instances, declare while
// they are in one of these states.
coord::Parsed<std::vector<ServiceDefinition>>
list_declared(const std::string& unit, std::initializer_list<const char*> states) {
    const auto pattern = with_instance(unit, "*");
    std::istringstream names(run_to_end({"systemctl", "show", "-P", "Id", "--", pattern}).output);
    std::vector<ServiceDefinition> services;
    for (std::string name; names >> name;) {
        std::string state;
        std::istringstream(
            run_to_end({"systemctl", "show", "-P", "ActiveState", "--", name}).output) >>
            state;
        if (std::ranges::find(states, state) == states.end()) continue;
        const auto files = run_to_end({"systemctl", "cat", "--", name}).output;
        auto read = config::read_unit_files(name, {{"systemctl cat " + name, files}});
        if (!read.fault.empty()) return {std::nullopt, std::move(read.fault)};
        if (read.service) services.push_back(std::move(*read.service));
    }
    return {std::move(services), {}};
}

// The file also takes effect for an agent that starts later, so a missing one is no failure.
int report_unit_wait(const Console& console, const char* verb, const ApiFailure& failure) {
    if (failure.code == exit_late) return complain(console, verb, failure);
    complain(console,
             verb,
             {exit_ok, "warning: cannot tell whether lookups show the change: " + failure.message});
    return exit_ok;
}

int await_registered(const Console& console, const ApiClient& api, const std::string& unit) {
    const auto declared = list_declared(unit, {"active", "reloading"});
    if (!declared.value) return complain(console, "register", {exit_failed, declared.error});
    if (declared.value->empty()) {
        console.out << unit << " is not active; it will be registered while it is active\n";
        return exit_ok;
    }
    if (const auto failure = await_unit_services(api, *declared.value, {}))
        return report_unit_wait(console, "register", *failure);
    std::vector<CheckDefinition> checks;
    for (const auto& service : *declared.value)
        checks.insert(checks.end(), service.checks.begin(), service.checks.end());
    await_first_results(console, api, std::move(checks));
    console.out << unit << " is registered while it is active\n";
    warn_of_unused_ports(console, api, *declared.value);
    return exit_ok;
}

int say_refusal(const Console& console, const char* verb, std::error_code error, std::string why) {
    if (error == std::errc::permission_denied) why += ": run it as root";
    return complain(console, verb, {exit_failed, std::move(why)});
}

}  // namespace

std::string stop_commands(const std::string& files, std::string_view before) {
    // Each drop-in begins with an empty line and "# /PATH".
    constexpr std::string_view heading = "\n\n# /";
    auto end = files.find(heading);
    for (; end != std::string::npos; end = files.find(heading, end + 1)) {
        const auto first = end + heading.size();
        const fs::path path = files.substr(first, files.find('\n', first) - first);
        const auto folder = path.parent_path().string();
        if (folder.ends_with("service.d") && path.extension() == ".conf" &&
            path.filename().string() >= before)
            break;
    }
    std::string commands;
    for (const auto& [section, key, value, number] :
         config::read_unit_lines(files.substr(0, end))) {
        if (section != "Service" || key != "ExecStop" || !value) continue;
        if (value->empty()) commands.clear();
        if (!value->empty()) commands += "ExecStop=" + *value + "\n";
    }
    return commands;
}

std::vector<std::string> find_unit_names(const std::string& unit) {
    const auto given = unit.ends_with(".service") ? unit : unit + ".service";
    // systemd knows only the instances of a template.
    const auto asked = with_instance(given, "x");
    const auto shown = run_to_end({"systemctl", "show", "-P", "Names", "--", asked}, show_patience);
    auto names = config::split_words(shown.output).value_or(std::vector<std::string>());
    if (std::ranges::count(names, asked) == 0) return {given};
    for (auto& name : names)
        if (const auto at = name.find("@x."); asked != given && at != std::string::npos)
            name.erase(at + 1, 1);
    return names;
}

// After a reload, systemd goes on with the command that follows the running one in the new list.
void renew_stop_commands(const Console& console,
                         const std::string& unit,
                         std::optional<std::chrono::steady_clock::time_point> end) {
    if (std::getenv("SERVICE_RESULT") == nullptr || ::geteuid() != 0) return;
    const auto run = [&](const Command& command) {
        using std::chrono::milliseconds;
        if (!end) return run_to_end(command);
        return run_to_end(command,
                          std::chrono::ceil<milliseconds>(*end - std::chrono::steady_clock::now()));
    };
    const auto [unread, files] = run({"systemctl", "cat", "--", unit});
    if (!unread.empty())
        complain(console, "drain", {exit_ok, "warning: its ExecStop= may be old: " + unread});
    if (files.find(drop_in_mark) == std::string::npos) return;
    const auto in_force = stop_commands(files, std::string(renewal_name) + "~");
    const auto drain = in_force.substr(0, in_force.find('\n') + 1);
    const auto present = drain + stop_commands(files, drop_in_name);
    if (drain.find(" --stopping") == std::string::npos || in_force == present) return;
    // Changes that nobody has told systemd of may be unfinished.
    std::string failure = "its files have changed since the last 'systemctl daemon-reload'";
    if (run({"systemctl", "show", "-P", "NeedDaemonReload", "--", unit}).output == "no\n") {
        try {
            write_unit_file(fs::path(runtime_units) / (find_unit_names(unit).front() + ".d") /
                                renewal_name,
                            "[Service]\nExecStop=\n" + present);
            failure = run({"systemctl", "daemon-reload"}).error;
        } catch (const std::system_error& error) {
            failure = error.what();
        }
    }
    if (failure.empty())
        console.out << "renewed the copy of the ExecStop= of " << unit << "\n" << std::flush;
    else
        complain(
            console,
            "drain",
            {exit_ok, "warning: " + unit + " stops with an old copy of its ExecStop=: " + failure});
}

int write_drop_in(const Console& console, const ApiClient& api, ServiceDefinition service) {
    if (service.unit.find_first_of("*?[") != std::string::npos)
        return complain(
            console,
            "register",
            {exit_usage, "--unit takes one unit or template: only a file can have a pattern"});
    const auto names = find_unit_names(std::exchange(service.unit, {}));
    const auto& name = names.front();
    const auto section = config::write_section(service);
    if (auto read = config::read_unit_files(name, {{"[X-Roster]", section}}); !read.service)
        return complain(console, "register", {exit_usage, std::move(read.fault)});
    const auto unit = run_to_end({"systemctl", "cat", "--", name});
    if (!unit.error.empty()) return complain(console, "register", {exit_not_found, unit.error});
    const auto file = printable(find_declaring_file(names));
    // The same command must not remove the service that it has made before.
    const bool has_section =
        unit.output.find(drop_in_mark + section + "[Unit]") != std::string::npos;
    const bool only_drains = !file.empty() && service == ServiceDefinition();
    const auto path = drop_in_path(name);
    try {
        write_unit_file(path,
                        (only_drains && !has_section ? "" : section) +
                            write_service(stop_commands(unit.output, drop_in_name)));
        // Earlier releases wrote the file under the name that they were given.
        std::error_code stays;
        for (const auto& alias : names)
            if (!fs::equivalent(drop_in_path(alias), path, stays) &&
                remove_unit_file(drop_in_path(alias), stays))
                console.out << "removed " << drop_in_path(alias).string() << "\n";
        remove_renewals(name);
    } catch (const std::system_error& error) {
        return say_refusal(console, "register", error.code(), error.what());
    }
    console.out << "wrote " << path.string() << "\n" << std::flush;
    const auto reloaded = run_to_end({"systemctl", "daemon-reload"});
    if (!reloaded.error.empty())
        return complain(console, "register", {exit_failed, reloaded.error});
    if (only_drains) {
        console.out << file << " declares the service; it is drained before " << name << " stops\n";
        if (has_section)
            console.out << "its earlier registration stays, unless the file uses the same id\n";
        return exit_ok;
    }
    if (!file.empty())
        console.err << "roster register: warning: " << file << " declares a service of " << name
                    << " as well. To add only the drain, give --unit without other options\n";
    return await_registered(console, api, name);
}

int remove_drop_in(const Console& console, const ApiClient& api, const std::string& unit) {
    const auto names = find_unit_names(unit);
    const auto list = [&names] {
        return list_declared(names.front(),
                             {"active", "reloading", "activating", "deactivating", "failed"})
            .value.value_or(std::vector<ServiceDefinition>());
    };
    auto before = list();
    bool is_removed = false;
    for (const auto& name : names) {
        const auto path = drop_in_path(name);
        std::error_code error;
        if (remove_unit_file(path, error)) {
            console.out << "removed " << path.string() << "\n" << std::flush;
            is_removed = true;
        }
        if (error)
            return say_refusal(
                console, "deregister", error, path.string() + ": " + error.message());
    }
    if (!is_removed)
        return complain(console,
                        "deregister",
                        {exit_not_found, "there is no " + drop_in_path(names.front()).string()});
    remove_renewals(names.front());
    const auto reloaded = run_to_end({"systemctl", "daemon-reload"});
    if (!reloaded.error.empty())
        return complain(console, "deregister", {exit_failed, reloaded.error});
    for (const auto& left : list()) {
        console.err << "roster deregister: warning: " << left.unit
                    << " stays a service: another of its files has [X-Roster]\n";
        std::erase_if(before, [&left](const auto& one) { return one.id == left.id; });
    }
    if (const auto file = find_declaring_file(names); !file.empty()) {
        console.err << "roster deregister: warning: " << names.front()
                    << " stays a service, without a drain at its stop: " << printable(file)
                    << " declares it\n";
        return exit_ok;
    }
    const auto failure = await_unit_services(api, {}, before);
    return failure ? report_unit_wait(console, "deregister", *failure) : exit_ok;
}

}  // namespace agent::cli
