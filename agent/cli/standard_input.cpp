// Tested by: tests/system/command_line_test.py
#include "agent/cli/standard_input.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <iostream>

namespace agent::cli {
namespace {

Input read_input_until(int end, std::size_t bytes_max, const char* what) {
    std::string text;
    for (int c = 0; (c = std::cin.rdbuf()->sbumpc()) != end && c != EOF;) {
        if (c == '\r' && end == '\n' && std::cin.rdbuf()->sgetc() == end) continue;
        if (text.size() == bytes_max)
            return ApiFailure{
                exit_failed,
                fmt::format("{} is too large: the limit is {} bytes", what, bytes_max)};
        text += static_cast<char>(c);
    }
    // std::cin reads through stdin, and takes an error for the end.
    if (std::ferror(stdin) == 0) return text;
    return ApiFailure{exit_failed, fmt::format("cannot read the input: {}", std::strerror(errno))};
}

}  // namespace

Input read_input(std::size_t bytes_max) { return read_input_until(EOF, bytes_max, "the input"); }

Input read_input_line(std::size_t bytes_max) {
    return read_input_until('\n', bytes_max, "a line of the input");
}

bool has_more_input() { return std::cin.rdbuf()->sgetc() != EOF || std::ferror(stdin) != 0; }

}  // namespace agent::cli
