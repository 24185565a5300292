#include "agent/base/host/workers.hpp"

#include "agent/base/host/descendants.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <ctime>
#include <fstream>
#include <iterator>
#include <map>
#include <sstream>
#include <string_view>
#include <unistd.h>

namespace agent::host {
namespace {

namespace fs = std::filesystem;
using std::chrono::milliseconds;

std::vector<::pid_t> read_processes(const fs::path& list) {
    std::ifstream in(list);
    return {std::istream_iterator<::pid_t>(in), {}};
}

// Empty if it runs in no service.
fs::path find_service_of(::pid_t process) {
    for (const auto* slice :
         {"/sys/fs/cgroup/system.slice", "/sys/fs/cgroup/unified/system.slice"}) {
        std::error_code ended;
        for (auto group = fs::recursive_directory_iterator(slice, ended);
             !ended && group != fs::recursive_directory_iterator();
             group.increment(ended)) {
            if (group->path().extension() != ".service") continue;
            const auto processes = read_processes(group->path() / "cgroup.procs");
            if (std::find(processes.begin(), processes.end(), process) != processes.end())
                return group->path();
        }
    }
    return {};
}

// Empty if /proc hides the process.
std::string name_of(::pid_t process) {
    std::ifstream in("/proc/" + std::to_string(process) + "/comm");
    std::string name;
    std::getline(in, name);
    return name;
}

std::optional<milliseconds> age_of(::pid_t process) {
    constexpr int start_time =
        20;  // in ticks since the boot; counted from after the name, which may have spaces
    std::ifstream in("/proc/" + std::to_string(process) + "/stat");
    std::string line;
    std::getline(in, line);
    std::istringstream fields(line.substr(std::min(line.rfind(')') + 1, line.size())));
    std::string field;
    for (int i = 0; i < start_time && fields >> field; ++i) {
    }
    if (!fields) return std::nullopt;
    ::timespec now{};
    ::clock_gettime(CLOCK_BOOTTIME, &now);
    const auto started = 1000 * std::stoll(field) / ::sysconf(_SC_CLK_TCK);
    return milliseconds(1000 * now.tv_sec + now.tv_nsec / 1'000'000 - started);
}

// NSpid has one number for each PID namespace, from that of /proc down to that of the process.
bool is_in_container(const fs::path& process) {
    std::ifstream in(process / "status");
    for (std::string line; std::getline(in, line);)
        if (line.starts_with("NSpid:")) return std::count(line.begin(), line.end(), '\t') > 1;
    return false;
}

// Returns the processes of a program with their titles, such as
// "nginx: master process /usr/sbin/nginx -c /etc/web.conf".
std::map<::pid_t, std::string> find_titles(const std::string& program) {
    std::map<::pid_t, std::string> titles;
    std::error_code ended;
    for (auto entry = fs::directory_iterator("/proc", ended);
         !ended && entry != fs::directory_iterator();
         entry.increment(ended)) {
        ::pid_t process = 0;
        std::istringstream(entry->path().filename().string()) >> process;
        if (process == 0 || name_of(process) != program) continue;
        std::getline(std::ifstream(entry->path() / "cmdline"), titles[process], '\0');
    }
    return titles;
}

}  // namespace

bool Workers::has(::pid_t process) const {
    return std::any_of(
        all.begin(), all.end(), [&](const auto& worker) { return worker.process == process; });
}

Workers find_workers_by_pid_file(const fs::path& pid_file) {
    ::pid_t master = 0;
    std::ifstream(pid_file) >> master;
    return find_workers_of_master(master);
}

Workers find_workers_of_master(::pid_t master) {
    Workers found{.master = master};
    found.is_running = master > 0 && (::kill(master, 0) == 0 || errno != ESRCH);
    if (!found.is_running) return found;
    found.program = name_of(master);
    if (!found.program.empty()) {
        for (const auto process : children_of(master))
            found.all.push_back({process, age_of(process)});
        return found;
    }
    const auto service = find_service_of(master);
    found.is_hidden = service.empty();
    found.program = service.stem();
    if (found.is_hidden) return found;
    for (const auto process : read_processes(service / "cgroup.procs"))
        if (process != master) found.all.push_back({process});
    return found;
}

Workers find_workers_of_service(const std::string& program, const fs::path& control_groups) {
    Workers found{.program = program};
    for (const auto& top : {control_groups, control_groups / "unified"}) {
        const auto group = top / "system.slice" / (program + ".service");
        for (const auto process : read_processes(group / "cgroup.procs")) {
            found.is_running = true;
            const auto name = name_of(process);
            if (name.empty() || replaces_workers(name))
                found.all.push_back({process, age_of(process)});
        }
    }
    if (found.all.size() == 1) found.all.clear();  // A single process is not a worker.
    return found;
}

std::optional<::pid_t> find_nginx_master(const std::string& program, const std::string& config) {
    std::vector<::pid_t> all;
    std::vector<::pid_t> with_config;
    for (const auto& [process, title] : find_titles(program)) {
        if (!title.starts_with(program + ": master process") ||
            is_in_container("/proc/" + std::to_string(process)))
            continue;
        all.push_back(process);
        if (!config.empty() && (title + " ").find(" -c " + config + " ") != std::string::npos)
            with_config.push_back(process);
    }
    const auto& masters = with_config.empty() ? all : with_config;
    return masters.size() == 1 ? std::optional(masters.front()) : std::nullopt;
}

bool may_run(const std::string& program, const std::string& config) {
    if (name_of(1).empty()) return true;
    const auto titles = find_titles(program);
    return std::any_of(titles.begin(), titles.end(), [&](const auto& process) {
        const auto& title = process.second;
        if (!title.starts_with(program + ": master process"))
            return !title.empty() && !title.starts_with(program + ": ");  // It has no workers.
        const auto option = title.find(" -c /");
        if (option == std::string::npos || !config.starts_with('/')) return true;
        std::string file;
        std::istringstream(title.substr(option + 4)) >> file;
        std::error_code unknown;
        return fs::equivalent(file, config, unknown) || static_cast<bool>(unknown);
    });
}

std::string program_of(::pid_t process) {
    const auto name = name_of(process);
    return name.empty() ? find_service_of(process).stem().string() : name;
}

bool replaces_workers(const std::string& program) {
    constexpr std::array<std::string_view, 5> known{
        "nginx", "angie", "haproxy", "apache2", "httpd"};
    return std::find(known.begin(), known.end(), program) != known.end();
}

}  // namespace agent::host
