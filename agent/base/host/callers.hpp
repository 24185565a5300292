#pragma once
// Identifies the client of a connection: a process of this host with its user and unit, or another
// host.
//
// Fed by:  http, with each connection as soon as it is accepted: once the client has closed it, the
//          kernel cannot identify the client.
// Read by: Permissions; the registrations, which have an owner; the journal.
// Thread:  find_caller(): any; it takes microseconds. CallerPlaces: one that may wait for disks.
// Holds:   a process that has ended is anonymous, and never counts as root. The same holds for a
//          check that an agent runs. If a process passes its connection on, the caller is still the
//          process that connected.
// Source:  unix(7) SO_PEERCRED, sock_diag(7), pidfd_open(2), cgroups(7); systemd's "Control Group APIs
//          and Delegation" and "Desktop Environment Integration"; the cgroup managers of runc and crun.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace agent::host {

// Where a process runs.
struct CallerPlace {
    std::string unit = {};      // of systemd: "deploy.service"; empty for programs that users start
    bool is_contained = false;  // in a container, or unknown: its root may not be the host's
};

struct Caller {
    std::string address = {};           // of another host; empty: this one
    std::string host = {};              // its name, if it has a certificate of the cluster
    std::optional<std::uint32_t> user;  // of the process; none: it has ended, or is on another host
    std::uint64_t control_group = 0;    // 0: not known
    bool is_nobody = false;  // it has closed the connection, or is a check that an agent runs
    std::shared_ptr<const int> process = {};  // its pidfd; only of unix sockets
    // From CallerPlaces:
    std::string user_name = {};
    std::optional<CallerPlace> place = {};
};

Caller find_caller(int socket);

// Returns its number if the user has no name.
std::string name_of_user(std::uint32_t user);
// The paths of all control groups, by their numbers.
std::map<std::uint64_t, std::string> list_control_groups();

// "user deploy (deploy.service)", "host 10.0.0.5".
std::string describe(const Caller& caller);
// Returns whose limit the connection counts against: the user's or the other host's.
std::string account_of(const Caller& caller);

// Returns the place that a control group such as "/system.slice/web.service" stands for. `own` is
// the agent's control group: if the agent runs in a container, the container counts as the host. If
// neither systemd nor a container engine has named the group, `sees_host` decides: it returns
// whether the group's processes share the host's PID namespace.
CallerPlace place_in(std::string_view control_group,
                     std::string_view own = "/",
                     const std::function<bool()>& sees_host = {});

// Finds the places of callers, and caches them.
class CallerPlaces {
public:
    // Sets the name and the place of a process of this host.
    void complete(Caller& caller);

private:
    CallerPlace find(const Caller& caller);

    std::map<std::uint64_t, CallerPlace> places_;  // by control group
};

}  // namespace agent::host
