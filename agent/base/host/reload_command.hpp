#pragma once
// Tells from a reload command which program on this host it reloads.
//
// Fed by:  find_workers(), with a command from the configuration.
// Thread:  any; a pure function.
// Holds:   only the last command of a shell line counts, and only if the line cannot succeed without
//          it. A command behind `ssh`, `docker exec` and the like names no program of this host.

#include <optional>
#include <string>
#include <vector>

namespace agent::host {

struct ReloadedProgram {
    std::string name;         // "nginx"; it replaces_workers()
    bool is_service = false;  // by `systemctl reload NAME`; otherwise by `NAME -s reload`
    std::string config = {};  // the value of nginx's -c

    bool operator==(const ReloadedProgram&) const = default;
};

std::optional<ReloadedProgram> find_reloaded_program(const std::vector<std::string>& command);

}  // namespace agent::host
