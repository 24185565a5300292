#include "agent/base/net/duration.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

namespace agent::net {
namespace {

struct Unit {
    std::string_view names;  // each between two spaces
    double milliseconds;
};

// The units of Go's time.ParseDuration, with both spellings of the micro sign.
constexpr std::string_view go_unit_names = " ns us \u00b5s \u03bcs ms s m h ";

// Those, and the units of systemd.time(7). Its "M" is left out: people mean minutes.
constexpr std::array<Unit, 10> units{{{" ns nsec ", 1e-6},
                                      {" us \u00b5s \u03bcs usec ", 1e-3},
                                      {" ms msec ", 1},
                                      {" s sec secs second seconds ", 1e3},
                                      {" m min mins minute minutes ", 60e3},
                                      {" h hr hrs hour hours ", 3600e3},
                                      {" d day days ", 86400e3},
                                      {" w week weeks ", 7 * 86400e3},
                                      {" month months ", 365.25 / 12 * 86400e3},
                                      {" y year years ", 365.25 * 86400e3}}};

constexpr std::string_view duration_blanks = " \t\n";
constexpr std::string_view unit_ends = "0123456789. \t\n";

bool starts_number(char c) { return (c >= '0' && c <= '9') || c == '.'; }

void skip_duration_blanks(std::string_view& text) {
    text.remove_prefix(std::min(text.find_first_not_of(duration_blanks), text.size()));
}

bool has_unit_name(std::string_view names, std::string_view name) {
    return names.find(' ' + std::string(name) + ' ') != std::string_view::npos;
}

// Takes "1.5h" or "10 min " off the front of `text`.
std::optional<double> take_term(std::string_view& text) {
    double number = 0;
    if (!starts_number(text.front())) return std::nullopt;
    const auto* const end = text.data() + text.size();
    const auto read = std::from_chars(text.data(), end, number, std::chars_format::fixed);
    if (read.ec != std::errc{}) return std::nullopt;
    text.remove_prefix(static_cast<std::size_t>(read.ptr - text.data()));
    skip_duration_blanks(text);

    const auto name = text.substr(0, text.find_first_of(unit_ends));
    const auto* const unit = std::find_if(
        units.begin(), units.end(), [&](const Unit& u) { return has_unit_name(u.names, name); });
    if (unit == units.end()) return std::nullopt;
    text.remove_prefix(name.size());
    skip_duration_blanks(text);
    return number * unit->milliseconds;
}

}  // namespace

std::optional<std::chrono::milliseconds> parse_duration(std::string_view text) {
    if (text.starts_with('+')) text.remove_prefix(1);
    if (text.empty()) return std::nullopt;
    if (text == "0") return std::chrono::milliseconds{0};
    double total = 0;
    while (!text.empty()) {
        const auto term = take_term(text);
        if (!term) return std::nullopt;
        total += *term;
    }
    if (!(total <= static_cast<double>(duration_max.count()))) return std::nullopt;
    // A duration below a millisecond is rounded up, not down to zero.
    if (total > 0 && total < 1) return std::chrono::milliseconds{1};
    return std::chrono::milliseconds{std::llround(total)};
}

std::string spell_for_go(std::string_view text) {
    const auto duration = parse_duration(text);
    for (auto rest = text; duration && !rest.empty();) {
        const auto name = rest.substr(0, rest.find_first_of("+0123456789."));
        const bool has_blank = name.find_first_of(duration_blanks) != std::string_view::npos;
        if (has_blank || (!name.empty() && !has_unit_name(go_unit_names, name)))
            return format_duration(*duration);
        rest.remove_prefix(std::max<std::size_t>(name.size(), 1));
    }
    return std::string(text);
}

std::string format_duration(std::chrono::milliseconds duration) {
    const auto total = duration.count();
    if (total == 0) return "0s";
    if (total < 0) return "-" + format_duration(-duration);
    if (total < 1000) return std::to_string(total) + "ms";
    std::string out;
    const auto hours = total / 3'600'000;
    const auto minutes = total / 60'000 % 60;
    if (hours > 0) out += std::to_string(hours) + "h";
    if (hours > 0 || minutes > 0) out += std::to_string(minutes) + "m";
    out += std::to_string(total / 1000 % 60);
    if (total % 1000 != 0) {
        auto fraction = std::to_string(1000 + total % 1000);
        fraction.front() = '.';
        fraction.erase(fraction.find_last_not_of('0') + 1);
        out += fraction;
    }
    return out + "s";
}

}  // namespace agent::net
