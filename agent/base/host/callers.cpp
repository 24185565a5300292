#include "agent/base/host/callers.hpp"

#include "agent/base/host/sockets.hpp"

#include <boost/asio/ip/tcp.hpp>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <dirent.h>
#include <fstream>
#include <functional>
#include <poll.h>
#include <pwd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <utility>

namespace agent::host {
namespace {

using boost::asio::ip::tcp;

constexpr std::size_t places_max = 10'000;
constexpr int so_peerpidfd = 77;  // Linux 6.5

std::shared_ptr<const int> process_at(int socket, ::pid_t pid) {
    int process = -1;
    ::socklen_t size = sizeof process;
    if (::getsockopt(socket, SOL_SOCKET, so_peerpidfd, &process, &size) != 0)
        process = static_cast<int>(::syscall(SYS_pidfd_open, pid, 0));
    if (process < 0) return {};
    return {new int(process), [](const int* owned) {
                ::close(*owned);
                delete owned;
            }};
}

Caller find_unix_caller(int socket) {
    Caller caller;
    ::ucred peer{};
    ::socklen_t size = sizeof peer;
    if (::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return caller;
    caller.process = process_at(socket, peer.pid);
    caller.user = peer.uid;
    return caller;
}

template <class Name>
std::optional<tcp::endpoint> endpoint_by(Name name, int socket) {
    tcp::endpoint endpoint(tcp::v6(), 0);
    auto size = static_cast<::socklen_t>(endpoint.capacity());
    if (name(socket, endpoint.data(), &size) != 0) return std::nullopt;
    endpoint.resize(size);
    return endpoint;
}

std::string as_text(const boost::asio::ip::address& address) {
    namespace ip = boost::asio::ip;
    if (address.is_v6() && address.to_v6().is_v4_mapped())
        return ip::make_address_v4(ip::v4_mapped, address.to_v6()).to_string();
    return address.to_string();
}

// ---- control groups

// Calls `is_it` with each control group and its number, until it returns true. Returns that group.
std::optional<std::string>
find_group(const std::string& root,
           const std::string& group,
           std::uint64_t id,
           const std::function<bool(const std::string&, std::uint64_t)>& is_it) {
    if (is_it(group, id)) return group.empty() ? "/" : group;
    const std::unique_ptr<::DIR, int (*)(::DIR*)> folder(::opendir((root + group).c_str()),
                                                         ::closedir);
    while (const auto* entry = folder ? ::readdir(folder.get()) : nullptr) {
        const std::string_view name = entry->d_name;
        if (entry->d_type != DT_DIR || name == "." || name == "..") continue;
        auto found = find_group(root, group + "/" + entry->d_name, entry->d_ino, is_it);
        if (found) return found;
    }
    return std::nullopt;
}

std::string own_group() {
    std::ifstream in("/proc/self/cgroup");
    for (std::string line; std::getline(in, line);)
        if (line.starts_with("0::")) return line.substr(3);
    return "/";
}

// ---- processes of unix sockets

// The lines of /proc/self/fdinfo about a pidfd: the process's number in each of its PID namespaces.
struct ProcessNumbers {
    std::string first;  // "-1": it has ended
    bool is_nested = false;
};

ProcessNumbers numbers_of(int process) {
    ProcessNumbers numbers;
    std::ifstream in("/proc/self/fdinfo/" + std::to_string(process));
    for (std::string line; std::getline(in, line);) {
        if (line.starts_with("Pid:\t")) numbers.first = line.substr(5);
        if (line.starts_with("NSpid:\t"))
            numbers.is_nested = line.find('\t', 7) != std::string::npos;
    }
    return numbers;
}

// /proc may hide the processes of other users (ProtectProc=), but the control groups list them.
std::optional<std::string> group_of_process(const std::string& pid) {
    std::ifstream own("/proc/" + pid + "/cgroup");
    for (std::string line; std::getline(own, line);)
        if (line.starts_with("0::")) return line.substr(3);
    const auto root = root_of_groups();
    return find_group(root, "", 0, [&](const std::string& group, std::uint64_t) {
        std::ifstream in(root + group + "/cgroup.procs");
        for (std::string line; std::getline(in, line);)
            if (line == pid) return true;
        return false;
    });
}

CallerPlace place_of_process(int process) {
    const CallerPlace unknown{.is_contained = true};
    const auto numbers = numbers_of(process);
    if (numbers.first.empty() || numbers.first == "-1") return unknown;
    const auto group = root_of_groups().empty() ? "/" : group_of_process(numbers.first);
    // If the process still runs, its number has not been reused.
    ::pollfd ended{process, POLLIN, 0};
    if (!group || ::poll(&ended, 1, 0) != 0) return unknown;
    auto place = place_in(*group, own_group(), [] { return true; });
    place.is_contained = place.is_contained || numbers.is_nested;
    return place;
}

// Returns true if all processes of the group are in our PID namespace. Those of a container have one of
// their own and cannot leave it. Returns false for a group without processes.
bool sees_host(const std::string& group) {
    std::ifstream in(root_of_groups() + group + "/cgroup.procs");
    bool is_known = false;
    for (::pid_t pid = 0; in >> pid;) {
        const auto process = pid > 0 ? static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)) : -1;
        if (process < 0 && pid > 0 && errno == ESRCH) continue;  // It has ended.
        const auto numbers = process < 0 ? ProcessNumbers{{}, true} : numbers_of(process);
        if (process >= 0) ::close(process);
        if (numbers.is_nested) return false;
        is_known = is_known || numbers.first != "-1";
    }
    return is_known;
}

enum class Maker { systemd, engine, anybody };

// Returns which program created a control group, judging by its name. A scope may have any name:
// tmux and terminals make one for each shell, desktops for each program, and `systemd-run --scope
// --unit=` takes any.
Maker maker_of(std::string_view group) {
    constexpr std::array engines{"docker",
                                 "libpod",
                                 "podman",
                                 "crio",
                                 "cri-",
                                 "containerd-",
                                 "kubepods",
                                 "nerdctl",
                                 "buildkit",
                                 "lxc",
                                 "machine-",
                                 "payload",
                                 "app-flatpak-"};
    const bool is_unit = group.ends_with(".slice") || group.ends_with(".service");
    // systemd runs ExecReload= and ExecStop= there if the unit makes groups of its own.
    if (is_unit || group == ".control" || group == "init.scope") return Maker::systemd;
    const bool is_engines = std::any_of(
        engines.begin(), engines.end(), [&](const char* name) { return group.starts_with(name); });
    if (is_engines) return Maker::engine;
    const bool is_scope = group.ends_with(".scope");
    const bool is_systemds = group.starts_with("session-") || group.starts_with("run-");
    return is_scope && is_systemds ? Maker::systemd : Maker::anybody;
}

// Calls `visit` with each name of a path, and with the path up to it, until it returns false.
template <class Visit>
void each_group(std::string_view path, Visit visit) {
    for (std::size_t begin = 1; begin < path.size();) {
        const auto end = std::min(path.find('/', begin), path.size());
        if (!visit(path.substr(begin, end - begin), path.substr(0, end))) return;
        begin = end + 1;
    }
}

// The path of the innermost group that may be a container's; empty: there is none.
std::string_view container_in(std::string_view path) {
    std::string_view found;
    each_group(path, [&](std::string_view name, std::string_view up_to) {
        if (maker_of(name) != Maker::systemd) found = up_to;
        return true;
    });
    return found;
}

bool is_contained(std::string_view path, const std::function<bool()>& sees_host) {
    bool is_engines = false;
    each_group(path, [&](std::string_view name, std::string_view) {
        is_engines = maker_of(name) == Maker::engine;
        return !is_engines;
    });
    if (is_engines) return true;
    return !container_in(path).empty() && !(sees_host && sees_host());
}

// Returns the first group below the slices. The unit's own user may have named those below it.
std::string_view unit_in(std::string_view path) {
    std::string_view unit;
    each_group(path, [&](std::string_view name, std::string_view) {
        if (name.ends_with(".service")) unit = name;
        return name.ends_with(".slice");
    });
    return path.starts_with("/user.slice/") ? std::string_view() : unit;
}

}  // namespace

std::string name_of_user(std::uint32_t user) {
    ::passwd entry{};
    ::passwd* found = nullptr;
    std::array<char, 4096> texts{};
    const int failed = ::getpwuid_r(user, &entry, texts.data(), texts.size(), &found);
    return failed != 0 || found == nullptr ? std::to_string(user) : found->pw_name;
}

std::map<std::uint64_t, std::string> list_control_groups() {
    std::map<std::uint64_t, std::string> groups;
    const auto root = root_of_groups();
    if (root.empty()) return groups;
    find_group(root, "", id_of_group("/"), [&](const std::string& group, std::uint64_t id) {
        groups[id] = group;
        return false;
    });
    return groups;
}

Caller find_caller(int socket) {
    const auto near = endpoint_by(::getsockname, socket);
    const auto far = endpoint_by(::getpeername, socket);
    if (near && near->data()->sa_family == AF_UNIX) return find_unix_caller(socket);
    Caller caller;
    if (!near || !far) {  // The client has reset the connection, but its data can still be read.
        caller.is_nobody = true;
        return caller;
    }
    const auto opener = find_opener(*near, *far);
    if (!opener) {
        const bool is_told = opener.error() == boost::system::errc::no_such_file_or_directory;
        // If the kernel cannot identify them, processes of this host remain unknown.
        if (is_told || !far->address().is_loopback()) caller.address = as_text(far->address());
    } else if (!opener.value().is_open || opener.value().has_freebind) {
        caller.is_nobody = true;
    } else {
        caller.user = opener.value().user;
        caller.control_group = opener.value().control_group;
    }
    return caller;
}

std::string describe(const Caller& caller) {
    if (!caller.host.empty()) return "host " + caller.host + " (" + caller.address + ")";
    if (!caller.address.empty()) return "host " + caller.address;
    if (caller.is_nobody) return "a check or a process that has ended";
    if (!caller.user) return "an unknown process";
    auto text = "user " + caller.user_name;
    if (!caller.place) return text;
    if (!caller.place->unit.empty()) text += " (" + caller.place->unit + ")";
    return caller.place->is_contained ? text + " in a container" : text;
}

std::string account_of(const Caller& caller) {
    if (!caller.address.empty()) return caller.address;
    return caller.user ? "user " + std::to_string(*caller.user) : "";
}

CallerPlace place_in(std::string_view control_group,
                     std::string_view own,
                     const std::function<bool()>& sees_host) {
    const auto host = container_in(own);
    const auto below = control_group.substr(std::min(host.size(), control_group.size()));
    if (control_group.starts_with(host) && (below.empty() || below.front() == '/'))
        control_group = below;
    return {.unit = std::string(unit_in(control_group)),
            .is_contained = is_contained(control_group, sees_host)};
}

CallerPlace CallerPlaces::find(const Caller& caller) {
    if (caller.process) return place_of_process(*caller.process);
    const auto root = root_of_groups();
    if (root.empty()) return {};
    const auto known = places_.find(caller.control_group);
    if (known != places_.end()) return known->second;
    const auto group =
        find_group(root, "", id_of_group("/"), [&](const std::string&, std::uint64_t id) {
            return id == caller.control_group;
        });
    if (!group) return {.is_contained = true};
    bool is_by_name =
        true;  // A result that depends on the group's processes is not cached, because they come and go.
    const auto place = place_in(*group, own_group(), [&] {
        is_by_name = false;
        return sees_host(*group);
    });
    if (!is_by_name) return place;
    if (places_.size() >= places_max) places_.clear();
    return places_[caller.control_group] = place;
}

void CallerPlaces::complete(Caller& caller) {
    if (!caller.user || caller.place) return;
    caller.place = find(caller);
    caller.user_name = name_of_user(*caller.user);
}

}  // namespace agent::host
