#include "agent/fleet/files/reload.hpp"

#include "agent/discovery/sinks/command.hpp"
#include "agent/discovery/sinks/workers.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <set>
#include <sstream>

namespace agent::files {
namespace {

constexpr std::chrono::milliseconds worker_look_interval{20};

// Empty if the unit does not run, or is in another slice.
std::set<::pid_t> list_processes(const std::filesystem::path& groups, const std::string& unit) {
    std::set<::pid_t> all;
    for (const auto& top : {groups, groups / "unified"}) {
        std::ifstream in(top / "system.slice" / unit / "cgroup.procs");
        all.insert(std::istream_iterator<::pid_t>(in), {});
    }
    return all;
}

}  // namespace

std::string find_reloaded_unit(const std::vector<std::string>& command) {
    std::vector<std::string> words;  // also those of a shell command
    for (const auto& argument : command) {
        std::istringstream in(argument);
        words.insert(words.end(), std::istream_iterator<std::string>(in), {});
    }
    if (words.size() < 3) return {};
    const auto last = words.rbegin();
    const auto program = last[0].substr(0, last[0].rfind(".service"));
    const bool is_reload = std::filesystem::path(last[2]).filename() == "systemctl" &&
                           last[1].find("reload") != std::string::npos;
    return is_reload && sinks::replaces_workers(program) ? program + ".service" : "";
}

coord::Task<std::string> reload(boost::asio::io_context& io,
                                config::FilesConfig config,
                                std::filesystem::path control_groups) {
    const auto unit = find_reloaded_unit(config.reload);
    const auto before = unit.empty() ? std::set<::pid_t>() : list_processes(control_groups, unit);
    sinks::Command command{config.reload, config.timeout};
    auto failure = co_await sinks::run_command(io, std::move(command));
    if (!failure.empty() || before.empty()) co_return failure;
    const auto deadline = std::chrono::steady_clock::now() + config.timeout;
    for (boost::asio::steady_timer pause(io);;) {
        const auto now = list_processes(control_groups, unit);
        if (now.empty()) co_return unit + " has ended at its reload";
        if (!std::includes(before.begin(), before.end(), now.begin(), now.end()))
            co_return std::string();
        if (std::chrono::steady_clock::now() >= deadline)
            co_return unit + " has started no new workers, so it rejects the files: see its log";
        pause.expires_after(worker_look_interval);
        co_await pause.async_wait(coord::use_tuple);
    }
}

}  // namespace agent::files
