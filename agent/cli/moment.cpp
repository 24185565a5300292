#include "agent/cli/moment.hpp"

#include "agent/net/decimal.hpp"
#include "agent/net/duration.hpp"

#include <array>
#include <ctime>

namespace agent::cli {
namespace {

constexpr std::int64_t day_ms = 86'400'000;

std::tm local_time(std::int64_t time_ms) {
    const std::time_t seconds = time_ms / 1000;
    std::tm local{};
    ::localtime_r(&seconds, &local);
    return local;
}

// Reads all of `text`; the fields that the format lacks stay as they are.
bool read_time(const std::string& text, const char* format, std::tm& time) {
    const auto* const end = ::strptime(text.c_str(), format, &time);
    return end != nullptr && *end == '\0' && text.front() != ' ';
}

std::int64_t to_ms(std::tm time) {
    time.tm_isdst = -1;
    return std::int64_t{1000} * ::mktime(&time);
}

}  // namespace

std::optional<std::chrono::milliseconds> parse_span(std::string_view text) {
    if (!text.ends_with('d')) return net::parse_duration(text);
    const auto days = net::parse_decimal(text.substr(0, text.size() - 1));
    if (!days || *days < 0 || *days > 3650) return std::nullopt;
    return std::chrono::milliseconds(*days * day_ms);
}

std::optional<std::int64_t> parse_moment(std::string_view text, std::int64_t now_ms) {
    const std::string written(text);
    if (written.empty()) return std::nullopt;
    if (const auto ago = parse_span(written)) return now_ms - ago->count();
    auto midnight = local_time(now_ms);
    midnight.tm_hour = midnight.tm_min = midnight.tm_sec = 0;
    for (const auto* format : {"%H:%M", "%H:%M:%S"}) {
        auto time = midnight;
        if (!read_time(written, format, time)) continue;
        if (to_ms(time) > now_ms) --time.tm_mday;
        return to_ms(time);
    }
    for (const auto* format : {"%Y-%m-%d",
                               "%Y-%m-%d %H:%M",
                               "%Y-%m-%d %H:%M:%S",
                               "%Y-%m-%dT%H:%M",
                               "%Y-%m-%dT%H:%M:%S"}) {
        auto time = midnight;
        const auto day = [](const std::tm& of) { return of.tm_mday; };
        if (!read_time(written, format, time)) continue;
        const auto found = to_ms(time);
        if (day(local_time(found)) == day(time)) return found;  // not for 2026-02-30
    }
    return std::nullopt;
}

std::string format_moment(std::int64_t time_ms, std::int64_t now_ms) {
    const auto time = local_time(time_ms);
    const auto now = local_time(now_ms);
    const bool is_today = time.tm_year == now.tm_year && time.tm_yday == now.tm_yday;
    std::array<char, 64> text{};
    const auto size =
        std::strftime(text.data(), text.size(), is_today ? "%H:%M:%S" : "%Y-%m-%d %H:%M:%S", &time);
    return {text.data(), size};
}

}  // namespace agent::cli
