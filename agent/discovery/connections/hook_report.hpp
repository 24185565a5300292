#pragma once
// Redirector's requests to the hook, and the hook's reply.
//
// Thread:  any; values and pure functions.

#include <cstdint>
#include <optional>
#include <sstream>
#include <string>

namespace agent::connections {

inline constexpr const char* hook_fails = "hook_failing";  // a problem

// The verbs of the root duty. The data of the first is a Writing, and the encoded redirections.
inline constexpr const char* redirect_verb = "redirect";
inline constexpr const char* unhook_verb = "unhook";
// The data is an IPv4 address as a number, and ports. The reply has those that Hook::find_used() finds.
inline constexpr const char* used_verb = "used";

enum class Writing : char {
    changes = 'c',     // other addresses stay
    missing = 'm',     // only addresses that the map does not have: it may know better
    everything = 'e',  // other addresses are leftovers
};

struct HookReport {
    std::uint32_t map = 0;     // its id; another one has other content. 0: nothing is redirected
    std::string trouble = {};  // why there is no map, or else a warning

    bool operator==(const HookReport&) const = default;
};

inline std::string encode(const HookReport& report) {
    return std::to_string(report.map) + " " + report.trouble;
}

inline std::optional<HookReport> parse_hook_report(const std::string& text) {
    HookReport report;
    std::istringstream words(text);
    if (!(words >> report.map) || words.get() != ' ') return std::nullopt;
    std::getline(words, report.trouble);
    return report;
}

}  // namespace agent::connections
