#include "agent/cli/console.hpp"

#include "agent/base/net/short_duration.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <iostream>
#include <unistd.h>

namespace agent::cli {
namespace {

std::int64_t wall_clock_ms() {
    ::timespec now{};
    ::clock_gettime(CLOCK_REALTIME, &now);
    return std::int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000;
}

// https://no-color.org: set to anything but the empty string.
bool wants_colours() {
    const auto* no_colour = std::getenv("NO_COLOR");
    const auto* terminal = std::getenv("TERM");
    if (no_colour != nullptr && *no_colour != '\0') return false;
    if (terminal == nullptr || std::string_view(terminal) == "dumb") return false;
    return ::isatty(STDOUT_FILENO) == 1;
}

// In the order of Colour. The last one ends a colour.
constexpr std::array<std::string_view, 5> colour_codes{
    "\x1b[32m", "\x1b[33m", "\x1b[31m", "\x1b[2m", "\x1b[0m"};

std::string mark_of(std::size_t code) { return std::string(colour_mark) + std::to_string(code); }

}  // namespace

Console standard_console() {
    return {std::cout, std::cerr, wants_colours(), wall_clock_ms, ::isatty(STDERR_FILENO) == 1};
}

std::streamsize PrintableStream::xsputn(const char* bytes, std::streamsize size) {
    const std::string_view text(bytes, static_cast<std::size_t>(size));
    std::string out;
    std::size_t done = 0;
    for (auto at = text.find(colour_mark); has_colours_ && at < text.size() - 1;
         at = text.find(colour_mark, at + 1)) {
        const auto code = static_cast<std::size_t>(text[at + 1] - '0');
        if (code >= colour_codes.size()) continue;
        out.append(printable(text.substr(done, at - done), "\n\t")).append(colour_codes.at(code));
        done = at + 2;
    }
    target_ << out + printable(text.substr(done), "\n\t");
    return target_.good() ? size : 0;
}

int PrintableStream::overflow(int byte) {
    const auto one = static_cast<char>(byte);
    return byte == EOF || xsputn(&one, 1) == 1 ? 0 : EOF;
}

int PrintableStream::sync() { return target_.flush().good() ? 0 : -1; }

std::ostream& exact(std::ostream& stream) {
    const auto* const filter = dynamic_cast<PrintableStream*>(&stream);
    return filter == nullptr ? stream : exact(filter->target());
}

std::string paint(const Console& console, Colour colour, std::string_view text) {
    if (!console.has_colours) return std::string(text);
    return mark_of(static_cast<std::size_t>(colour)) + std::string(text) +
           mark_of(colour_codes.size() - 1);
}

std::string paint_health(const Console& console, std::string_view health) {
    if (health == "passing") return paint(console, Colour::green, health);
    if (health == "warning") return paint(console, Colour::yellow, health);
    return paint(console, Colour::red, health);
}

std::string format_end(const Console& console, std::int64_t until_ms) {
    if (until_ms == 0) return "";
    const std::chrono::milliseconds left(until_ms - console.clock_ms());
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(left);
    return " (ends in " + net::short_duration(std::max(seconds, std::chrono::seconds(0))) + ")";
}

std::string format_since(const Console& console, std::int64_t since_ms) {
    if (since_ms == 0) return "-";
    const std::chrono::milliseconds ago(std::max<std::int64_t>(console.clock_ms() - since_ms, 0));
    return ago > std::chrono::hours(1)
               ? net::short_duration(std::chrono::floor<std::chrono::minutes>(ago))
               : net::short_duration(std::chrono::floor<std::chrono::seconds>(ago));
}

std::string format_time(std::int64_t clock_ms) {
    const std::time_t seconds = clock_ms / 1000;
    std::tm local{};
    ::localtime_r(&seconds, &local);
    std::array<char, 16> text{};
    const auto size = std::strftime(text.data(), text.size(), "%H:%M:%S", &local);
    const auto fraction = std::to_string(1000 + clock_ms % 1000);
    return std::string(text.data(), size) + "." + fraction.substr(1);
}

}  // namespace agent::cli
