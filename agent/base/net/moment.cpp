#include "agent/base/net/moment.hpp"

#include "agent/base/net/decimal.hpp"
#include "agent/base/net/duration.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <ctime>
#include <string>
#include <utility>

namespace agent::net {
namespace {

constexpr std::size_t moment_bytes_max = 100;
// As in std::tm. strptime() reads 24-12-26 as a day in the year 24.
constexpr int year_min = 1000 - 1900;
constexpr std::int64_t moment_seconds_max = 253'402'300'799;  // the end of the year 9999

// The fields of a written time. Each `take` removes what it has read from `rest`.
struct WrittenTime {
    std::string rest;
    std::tm fields = {};
    int milliseconds = 0;
    std::optional<long> zone_seconds = {};  // ahead of UTC

    bool take(const char* format) {
        auto read = fields;
        const auto* const end = ::strptime(rest.c_str(), format, &read);
        if (end == nullptr) return false;
        // strptime() reads 14:75 as 14:7, and leaves the 5.
        const bool splits_number = end != rest.c_str() &&
                                   std::isdigit(static_cast<unsigned char>(*end)) != 0 &&
                                   std::isdigit(static_cast<unsigned char>(*(end - 1))) != 0;
        if (splits_number) return false;
        fields = read;
        rest.erase(0, static_cast<std::size_t>(end - rest.c_str()));
        return true;
    }

    bool take_clock() {
        if (take("%I:%M:%S %p") || take("%I:%M %p")) return true;
        if (!take("%H:%M")) return false;
        if (!take(":%S") || rest.find_first_of(".,") != 0) return true;
        const auto end = std::min(rest.find_first_not_of("0123456789", 1), rest.size());
        milliseconds = std::stoi((rest.substr(1, end - 1) + "000").substr(0, 3));
        rest.erase(0, end);
        return end > 1;
    }

    // Of the zones' names, only UTC and this host's own are certain: CST is three zones.
    void take_zone() {
        if (take(" %z")) zone_seconds = fields.tm_gmtoff;
        if (take(" UTC") || take(" GMT") || take("z")) zone_seconds = zone_seconds.value_or(0);
        ::tzset();
        for (const int is_summer : {1, 0}) {
            const auto* const name = is_summer == 1 ? ::tzname[1] : ::tzname[0];
            const auto word = std::string(" ") + name;
            if (!rest.starts_with(word)) continue;
            rest.erase(0, word.size());
            if (std::string_view(::tzname[0]) != ::tzname[1]) fields.tm_isdst = is_summer;
        }
    }

    // Returns nothing if text is left over, or if the month has no such day.
    [[nodiscard]] std::optional<std::int64_t> resolve(int days_later = 0) const {
        std::tm day{};
        day.tm_year = fields.tm_year;
        day.tm_mon = fields.tm_mon;
        day.tm_mday = fields.tm_mday;
        ::timegm(&day);
        if (!rest.empty() || day.tm_mday != fields.tm_mday) return std::nullopt;
        auto time = fields;
        time.tm_mday += days_later;
        const std::int64_t seconds =
            zone_seconds ? ::timegm(&time) - *zone_seconds : ::mktime(&time);
        return seconds * 1000 + milliseconds;
    }
};

WrittenTime begin_on_day(std::string_view text, std::int64_t now_ms) {
    WrittenTime written{std::string(text)};
    const std::time_t seconds = now_ms / 1000;
    ::localtime_r(&seconds, &written.fields);
    written.fields.tm_hour = written.fields.tm_min = written.fields.tm_sec = 0;
    written.fields.tm_isdst = -1;
    return written;
}

// Returns the candidate on the side of `tense` that is closest to now.
template <class Candidate>
std::optional<std::int64_t> choose_nearest(std::int64_t now_ms, Tense tense, Candidate candidate) {
    const int away = tense == Tense::past ? -1 : 1;
    for (int steps = -1; steps <= 2; ++steps) {
        const auto time_ms = candidate(steps * away);
        if (time_ms && (*time_ms - now_ms) * away >= 0) return time_ms;
    }
    return std::nullopt;
}

// "10m", "10m ago", "-10m", "+10m", "now".
std::optional<std::int64_t>
parse_relative(std::string_view text, std::int64_t now_ms, Tense tense) {
    constexpr std::string_view ago = " ago";
    if (text == "now") return now_ms;
    if (text.starts_with('+')) {
        tense = Tense::future;
    } else if (text.starts_with('-')) {
        text.remove_prefix(1);
        tense = Tense::past;
    } else if (text.ends_with(ago)) {
        text.remove_suffix(ago.size());
        tense = Tense::past;
    }
    const auto duration = parse_duration(text);
    if (!duration) return std::nullopt;
    return tense == Tense::past ? now_ms - duration->count() : now_ms + duration->count();
}

// "14:05", "yesterday", "tomorrow 06:00".
std::optional<std::int64_t>
parse_near_day(std::string_view text, std::int64_t now_ms, Tense tense) {
    constexpr std::array<std::pair<const char*, int>, 3> days{
        {{"yesterday", -1}, {"today", 0}, {"tomorrow", 1}}};
    auto written = begin_on_day(text, now_ms);
    const auto* const named = std::find_if(
        days.begin(), days.end(), [&](const auto& day) { return written.take(day.first); });
    if (!written.rest.empty() && !written.take_clock()) return std::nullopt;
    written.take_zone();
    if (named != days.end()) return written.resolve(named->second);
    return choose_nearest(now_ms, tense, [&](int later) { return written.resolve(later); });
}

// "Dec 24 14:05:12", as journalctl prints it.
std::optional<std::int64_t>
parse_yearless(std::string_view text, std::int64_t now_ms, Tense tense) {
    auto written = begin_on_day(text, now_ms);
    if (!written.take("%b %d ") || !written.take_clock()) return std::nullopt;
    written.take_zone();
    return choose_nearest(now_ms, tense, [&](int later) {
        auto moved = written;
        moved.fields.tm_year += later;
        return moved.resolve();
    });
}

bool may_be_moment(std::string_view text) {
    return !text.empty() && text.size() <= moment_bytes_max && text.front() != ' ' &&
           text.find('\0') == std::string_view::npos;
}

}  // namespace

std::optional<std::int64_t> parse_date(std::string_view text) {
    if (!may_be_moment(text)) return std::nullopt;
    auto written = begin_on_day(text, 0);
    // As systemctl, date and date -R print it.
    const bool is_of_mail = written.take("%a, %d %b %Y ");
    if (!is_of_mail) written.take("%a ");
    const bool has_year_last = !is_of_mail && (written.take("%b %d ") || written.take("%d %b "));
    if (!is_of_mail && !has_year_last) {
        if (!written.take("%Y-%m-%d")) return std::nullopt;
        if (written.rest.empty() && written.fields.tm_year >= year_min) return written.resolve();
        if (!written.take("T")) written.take("t");
    }
    if (!written.take_clock()) return std::nullopt;
    written.take_zone();
    if (has_year_last && !written.take(" %Y")) return std::nullopt;
    if (written.fields.tm_year < year_min) return std::nullopt;
    return written.resolve();
}

std::optional<std::int64_t> parse_moment(std::string_view text, std::int64_t now_ms, Tense tense) {
    if (!may_be_moment(text)) return std::nullopt;
    if (text.starts_with('@')) {
        const auto seconds = parse_decimal(text.substr(1));
        if (!seconds || *seconds < 0 || *seconds > moment_seconds_max) return std::nullopt;
        return *seconds * 1000;
    }
    for (const auto parse : {parse_relative, parse_near_day, parse_yearless}) {
        if (const auto time_ms = parse(text, now_ms, tense)) return time_ms;
    }
    return parse_date(text);
}

std::optional<std::int64_t>
parse_query_moment(std::string_view text, std::int64_t now_ms, Tense tense) {
    const auto time_ms = parse_moment(text, now_ms, tense);
    const auto space = text.rfind(' ');
    if (time_ms || space == std::string_view::npos) return time_ms;
    return parse_moment(std::string(text).replace(space, 1, "+"), now_ms, tense);
}

}  // namespace agent::net
