#include "agent/cli/services/unit_drop_in.hpp"

#include "agent/base/config/unit_file.hpp"
#include "agent/base/config/unit_syntax.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/host_program.hpp"
#include "agent/cli/services/lookup_wait.hpp"
#include "agent/cli/services/unused_ports.hpp"
#include "coord/base/file.hpp"
#include "coord/base/parsed.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <stdexcept>
#include <sys/stat.h>
#include <system_error>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;

constexpr const char* drop_in_mark =
    "# Written by 'roster register --unit'; 'roster deregister --unit' removes it.\n";

fs::path drop_in_path(const std::string& unit) {
    return fs::path("/etc/systemd/system") / (unit + ".d") / "roster.conf";
}

// Cuts our file out of what `systemctl cat` prints: each file begins with a line "# /PATH".
std::string without_file(std::string files, const fs::path& own) {
    const auto first = ("\n" + files).find("\n# " + own.string() + "\n");
    if (first == std::string::npos) return files;
    const auto next = files.find("\n# /", first);
    return files.erase(first, next == std::string::npos ? next : next + 1 - first);
}

// Drains the service before the unit's own stop commands and SIGTERM. '+' lets roster reach the agent from a
// sandboxed unit; with '-', a failure does not fail the unit.
std::string write_service(const std::string& others) {
    std::error_code unknown;
    const auto program = fs::read_symlink("/proc/self/exe", unknown).string();
    return "[Unit]\nAfter=roster.service\n[Service]\nExecStop=\nExecStop=-+" + program +
           " drain --unit %n --stopping --wait 10s\n" + others;
}

// Returns an error if a unit file cannot hold the service.
std::string find_unwritable(const ServiceDefinition& service, const std::string& section) {
    const auto is_written = [](const CheckDefinition& check) {
        return (check.kind == CheckKind::http || check.kind == CheckKind::tcp) &&
               check.interval == std::chrono::seconds(10) && check.timeout.count() == 0 &&
               check.tag.empty() && !check.tcp_use_tls && !check.tls_skip_verify;
    };
    if (!std::all_of(service.checks.begin(), service.checks.end(), is_written))
        return "--unit takes only --check-http and --check-tcp: with --check-ttl, --interval, "
               "--timeout or another --check flag, declare the service in services.d";
    if (service.enable_tag_override) return "--unit does not work with --enable-tag-override";
    const auto read = config::read_unit_files(service.unit, {{"[X-Roster]", section}});
    if (!read.service) return read.fault;
    return {};
}

// Returns the services that the files of the unit, or of a template's instances, declare while
// they are in one of these states.
coord::Parsed<std::vector<ServiceDefinition>>
list_declared(const std::string& unit, std::initializer_list<const char*> states) {
    auto pattern = unit;
    if (const auto at = unit.find("@."); at != std::string::npos) pattern.insert(at + 1, "*");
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

std::string stop_commands(const std::string& files, const fs::path& own) {
    std::string commands;
    for (const auto& [section, key, value, number] :
         config::read_unit_lines(without_file(files, own))) {
        if (section != "Service" || key != "ExecStop" || !value) continue;
        if (value->empty()) commands.clear();
        if (!value->empty()) commands += "ExecStop=" + *value + "\n";
    }
    return commands;
}

std::string unit_name(const std::string& unit) {
    return unit.ends_with(".service") ? unit : unit + ".service";
}

int write_drop_in(const Console& console, const ApiClient& api, ServiceDefinition service) {
    service.unit = unit_name(service.unit);
    const auto section = config::write_section(service);
    if (auto fault = find_unwritable(service, section); !fault.empty())
        return complain(console, "register", {exit_usage, std::move(fault)});
    const auto unit = run_to_end({"systemctl", "cat", "--", service.unit});
    if (!unit.error.empty()) return complain(console, "register", {exit_not_found, unit.error});
    const auto path = drop_in_path(service.unit);
    try {
        ::umask(022);  // The agent must read the folder, and only root may change it.
        fs::create_directories(path.parent_path());
        const auto others = stop_commands(unit.output, path);
        coord::replace_file(path, drop_in_mark + section + write_service(others), 0644);
    } catch (const std::system_error& error) {
        return say_refusal(console, "register", error.code(), error.what());
    }
    console.out << "wrote " << path.string() << "\n" << std::flush;
    const auto reloaded = run_to_end({"systemctl", "daemon-reload"});
    if (!reloaded.error.empty())
        return complain(console, "register", {exit_failed, reloaded.error});
    return await_registered(console, api, service.unit);
}

int remove_drop_in(const Console& console, const ApiClient& api, const std::string& unit) {
    const auto list = [&unit] {
        return list_declared(unit_name(unit),
                             {"active", "reloading", "activating", "deactivating", "failed"})
            .value.value_or(std::vector<ServiceDefinition>());
    };
    auto before = list();
    const auto path = drop_in_path(unit_name(unit));
    std::error_code error;
    if (!fs::remove(path, error) && !error)
        return complain(console, "deregister", {exit_not_found, "there is no " + path.string()});
    if (error)
        return say_refusal(console, "deregister", error, path.string() + ": " + error.message());
    fs::remove(path.parent_path(), error);  // If nothing else is in it.
    console.out << "removed " << path.string() << "\n" << std::flush;
    const auto reloaded = run_to_end({"systemctl", "daemon-reload"});
    if (!reloaded.error.empty())
        return complain(console, "deregister", {exit_failed, reloaded.error});
    for (const auto& left : list()) {
        console.err << "roster deregister: warning: " << left.unit
                    << " stays a service: another of its files has [X-Roster]\n";
        std::erase_if(before, [&left](const auto& one) { return one.id == left.id; });
    }
    const auto failure = await_unit_services(api, {}, before);
    return failure ? report_unit_wait(console, "deregister", *failure) : exit_ok;
}

}  // namespace agent::cli
