#include "agent/cli/services/stop_limit.hpp"

#include "agent/base/net/duration.hpp"
#include "agent/cli/host_program.hpp"

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <utility>

namespace agent::cli {
namespace {

using std::chrono::milliseconds;

// The time in which this program starts and ends, and systemd notices.
constexpr milliseconds margin_min{1000};
constexpr milliseconds margin_max{5000};

// Hosts with both versions of control groups name the service in one of them, or in both.
OwnUnit own_unit() {
    std::ifstream in("/proc/self/cgroup");
    OwnUnit unit;
    for (std::string line; unit.name.empty() && std::getline(in, line);) {
        if (line.starts_with("0::") || line.find(":name=systemd:") != line.npos)
            unit = unit_of_group(line.substr(line.find(':', line.find(':') + 1) + 1));
    }
    return unit;
}

}  // namespace

OwnUnit unit_of_group(std::string_view control_group) {
    OwnUnit unit;
    std::istringstream in{std::string(control_group)};
    for (std::string name; std::getline(in, name, '/');) {
        if (!name.ends_with(".service")) continue;
        unit.is_of_user = unit.name.starts_with("user@");
        unit.name = std::move(name);
    }
    return unit;
}

milliseconds without_margin(milliseconds timeout) {
    return timeout - std::min(std::clamp(timeout / 5, margin_min, margin_max), timeout / 2);
}

std::optional<milliseconds> find_stop_limit() {
    if (std::getenv("SERVICE_RESULT") == nullptr) return std::nullopt;
    const auto unit = own_unit();
    if (unit.name.empty()) return std::nullopt;
    Command ask{"systemctl", "show", "--value", "--property=TimeoutStopUSec", "--", unit.name};
    if (unit.is_of_user) ask.insert(ask.begin() + 1, "--user");
    const auto limit = net::parse_duration(run_to_end(ask).output);
    if (!limit) return std::nullopt;
    return without_margin(*limit);
}

}  // namespace agent::cli
