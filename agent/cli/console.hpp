#pragma once
// The output streams, the clock and the exit codes of a command.
//
// Fed by:  main, with the standard streams; tests, with their own.
// Read by: every command.
// Thread:  main's.

#include "coord/base/encoding.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <ostream>
#include <streambuf>
#include <string>
#include <string_view>

namespace agent::cli {

// The exit codes of `roster`. `roster --help` lists them.
enum ExitCode : int {
    exit_ok = 0,
    exit_failed = 1,
    exit_usage = 2,
    exit_unreachable = 3,   // cannot reach an agent
    exit_not_found = 4,     // no such service, name or id
    exit_withdrawn = 5,     // a pushed version failed on a host, and all went back
    exit_partly = 6,        // a pushed version is decided, but hosts fell silent
    exit_no_core = 69,      // a command with a session of its own cannot reach an agent or the core
    exit_late = 75,         // not done within --wait, or not published yet
    exit_lost = 76,         // a lock was lost while the program ran
    exit_cannot_run = 127,  // the program after -- cannot be started, as shells have it
};

struct Console {
    std::ostream& out;
    std::ostream& err;
    bool has_colours = false;
    std::function<std::int64_t()> clock_ms;  // milliseconds since 1970
    bool shows_progress = false;             // `err` is a terminal
};

// Uses colours on a terminal that has them, unless NO_COLOR is set.
Console standard_console();

enum class Colour { green, yellow, red, dim };

using coord::printable;

// Passes text on to `target` through printable(), except for newlines and tabs. Every command writes
// to such streams. A name outside a table still needs printable(), or it could begin a line.
class PrintableStream : private std::streambuf, public std::ostream {
public:
    PrintableStream(std::ostream& target, bool has_colours)
        : std::ostream(this), target_(target), has_colours_(has_colours) {}

    [[nodiscard]] std::ostream& target() const { return target_; }

private:
    std::streamsize xsputn(const char* bytes, std::streamsize size) override;
    int overflow(int byte) override;
    int sync() override;

    std::ostream& target_;
    bool has_colours_;
};

// Returns the stream that changes no byte: for values that scripts read, and to move the cursor.
std::ostream& exact(std::ostream& stream);

// A colour is this byte and a digit, until PrintableStream makes an escape sequence of them. UTF-8
// never has the byte, so no name or output in the agent's JSON can pass for a colour.
inline constexpr std::string_view colour_mark = "\xff";

std::string paint(const Console& console, Colour colour, std::string_view text);
// Paints "passing" green, and so on.
std::string paint_health(const Console& console, std::string_view health);

// " (ends in 1h57m)"; empty for 0, which is never.
std::string format_end(const Console& console, std::int64_t until_ms);
// "3m12s", in whole minutes after an hour; "-" for 0, which is unknown.
std::string format_since(const Console& console, std::int64_t since_ms);
// "12:03:04.567", local time.
std::string format_time(std::int64_t clock_ms);

}  // namespace agent::cli
