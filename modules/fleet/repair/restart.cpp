#include "modules/fleet/repair/restart.hpp"

#include "agent/base/config/config.hpp"
#include "agent/base/config/file.hpp"
#include "agent/base/config/repairs.hpp"
#include "agent/base/config/unit_file.hpp"
#include "agent/base/config/unit_syntax.hpp"
#include "agent/base/host/child_process.hpp"
#include "agent/base/host/command.hpp"
#include "agent/base/host/local_socket.hpp"
#include "agent/base/host/root_helper.hpp"
#include "agent/base/host/trusted_config.hpp"
#include "agent/base/host/writers.hpp"
#include "agent/base/net/within.hpp"
#include "modules/fleet/repair/settings.hpp"

#include <algorithm>
#include <map>
#include <sstream>
#include <tuple>
#include <utility>

namespace agent::repair {
namespace {

namespace fs = std::filesystem;
using Properties = std::map<std::string, std::string>;

constexpr std::chrono::seconds systemctl_patience{15};
constexpr std::chrono::seconds helper_patience{60};
constexpr std::size_t properties_bytes_max = std::size_t{64} << 10U;
constexpr std::string_view restart_accepted = "ok";

// Keeps the first reason for which a file does not count.
bool is_trusted(const fs::path& file, std::string& doubt) {
    const auto checked = host::check_writers(file);
    if (!checked.failed()) return true;
    if (doubt.empty()) doubt = checked.why();
    return false;
}

// A later file can take back what an earlier one allows, so all must be read.
bool does_unit_allow(const std::vector<std::string>& paths,
                     const std::string& unit,
                     std::string& doubt) {
    std::vector<config::UnitFile> files;
    for (const auto& path : paths) {
        if (!is_trusted(path, doubt)) return false;
        const auto read = config::read_text(path);
        if (const auto* errors = std::get_if<std::vector<config::ConfigError>>(&read)) {
            doubt = config::format(errors->front());
            return false;
        }
        files.push_back({path, std::get<config::ConfigText>(read).text});
    }
    const auto repairs = config::read_unit_files(unit, files).repairs;
    return std::any_of(repairs.begin(), repairs.end(), [](const auto& rule) {
        return rule.action == config::restart_action;
    });
}

// Empty if systemd does not answer.
coord::Task<Properties> show_unit(boost::asio::io_context& io, const std::string& unit) {
    const std::string wanted = "--property=Id,Names,ActiveState,Transient,FragmentPath,DropInPaths";
    host::ChildProcess systemctl(io,
                                 {.args = {"systemctl", "show", wanted, "--", unit},
                                  .capture = true,
                                  .output_bytes_max = properties_bytes_max});
    Properties found;
    if (systemctl.start().failed()) co_return found;
    const auto end = co_await net::within(io, systemctl_patience, "show unit", systemctl.wait());
    if (!end || end->exit_code != 0 || end->output_bytes > properties_bytes_max) co_return found;
    std::istringstream lines(end->output);
    for (std::string line; std::getline(lines, line);)
        if (const auto equals = line.find('='); equals != std::string::npos)
            found[line.substr(0, equals)] = line.substr(equals + 1);
    co_return found;
}

coord::Task<coord::Fallible>
tell_systemd(boost::asio::io_context& io, const char* verb, const std::string& unit) {
    return host::run_command(io,
                             host::linux_programs(),
                             {{"systemctl", verb, "--no-block", "--", unit}, systemctl_patience});
}

coord::Task<coord::Fallible>
restart_unit(boost::asio::io_context& io, const fs::path& config, const std::string& name) {
    if (!is_unit_name(name)) co_return coord::failure("that is not the name of a service unit");
    auto shown = co_await show_unit(io, name);
    const auto unit = shown["Id"];
    const auto names = config::split_words(shown["Names"]).value_or(std::vector<std::string>());
    if (unit != name && std::ranges::count(names, name) == 0)
        co_return coord::failure("systemd has no unit of this name");
    auto files = config::split_words(shown["DropInPaths"]);
    if (!files || shown["FragmentPath"].empty())
        co_return coord::failure("cannot find the files of " + unit);
    files->insert(files->begin(), shown["FragmentPath"]);
    if (auto allowed = check_restart(config, unit, *files, names); allowed.failed())
        co_return allowed;
    const auto state = shown["ActiveState"];
    if (state == "active") co_return co_await tell_systemd(io, "try-restart", unit);
    if (state != "failed") co_return coord::failure(unit + " is " + state);
    // This resets systemd's own limit of starts, but would remove a transient unit.
    if (shown["Transient"] != "yes") std::ignore = co_await tell_systemd(io, "reset-failed", unit);
    co_return co_await tell_systemd(io, "start", unit);
}

}  // namespace

bool is_unit_name(std::string_view text) {
    constexpr std::size_t bytes_max = 255;
    constexpr std::string_view allowed =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:_.@\\-";
    return text.ends_with(".service") && text.size() <= bytes_max && !text.starts_with('-') &&
           text.find_first_not_of(allowed) == std::string_view::npos;
}

coord::Fallible check_restart(const fs::path& config,
                              const std::string& unit,
                              const std::vector<std::string>& unit_files,
                              const std::vector<std::string>& aliases) {
    const auto trusted = host::read_trusted_config(config);
    if (!trusted.value) return coord::failure(trusted.error);
    const auto& settings = *trusted.value;
    if (settings.modules.get<RepairConfig>().observe)
        return coord::failure(config.string() + " has repair.observe = true");
    std::string doubt;
    if (does_unit_allow(unit_files, unit, doubt)) return {};
    for (const auto& file : host::read_trusted_services(settings, doubt))
        if (config::allows_restart(file, unit, aliases)) return {};
    return coord::failure("no file owned by root allows a restart of " + unit +
                          (doubt.empty() ? "" : "; " + doubt));
}

coord::Task<std::string>
restart_as_root(boost::asio::io_context& io, fs::path config, std::string request) {
    if (request.ends_with('\n')) request.pop_back();
    const auto restarted = co_await restart_unit(io, config, request);
    auto error = restarted.why();
    std::replace(error.begin(), error.end(), '\n', ' ');
    co_return (restarted.failed() ? error : std::string(restart_accepted)) + "\n";
}

coord::Task<coord::Fallible> ask_for_restart(boost::asio::io_context& io, std::string unit) {
    const host::LocalSocket helper{host::root_helper_socket, helper_patience};
    const auto line = std::string(restart_duty) + " " + unit;
    auto reply = co_await host::exchange_line(io, helper, line);
    if (!reply.value)
        co_return coord::failure("cannot reach the root helper: " + reply.error +
                                 "; run 'systemctl enable --now roster-host.socket'");
    if (reply.value->ends_with('\n')) reply.value->pop_back();
    if (reply.value->empty()) co_return coord::failure("the root helper has not answered");
    co_return *reply.value == restart_accepted ? coord::Fallible() : coord::failure(*reply.value);
}

}  // namespace agent::repair
