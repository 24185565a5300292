#include "agent/cli/services/stop_limit.hpp"

#include "agent/cli/host_program.hpp"

#include <algorithm>
#include <array>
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

std::optional<milliseconds> parse_time_span(std::string_view text) {
    constexpr std::array<std::pair<std::string_view, double>, 9> units{{{"us", 0.001},
                                                                        {"ms", 1},
                                                                        {"s", 1e3},
                                                                        {"min", 60e3},
                                                                        {"h", 3600e3},
                                                                        {"d", 86400e3},
                                                                        {"w", 7 * 86400e3},
                                                                        {"month", 30.44 * 86400e3},
                                                                        {"y", 365.25 * 86400e3}}};
    std::istringstream in{std::string(text)};
    double sum = 0;
    bool is_empty = true;
    for (std::string word; in >> word; is_empty = false) {
        const auto digits = std::min(word.find_first_not_of("0123456789."), word.size());
        const auto* const unit = std::find_if(units.begin(), units.end(), [&](const auto& one) {
            return one.first == std::string_view(word).substr(digits);
        });
        if (digits == 0 || unit == units.end()) return std::nullopt;
        sum += std::strtod(word.c_str(), nullptr) * unit->second;
    }
    if (is_empty || sum >= static_cast<double>(milliseconds::max().count())) return std::nullopt;
    return milliseconds(static_cast<milliseconds::rep>(sum));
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
    const auto limit = parse_time_span(run_to_end(ask).output);
    if (!limit) return std::nullopt;
    return without_margin(*limit);
}

}  // namespace agent::cli
