#pragma once
// The names of commands, their parameters, and sets of files. They are safe in a path, in the name of
// a unit, and as an argument.
//
// Thread:  any; a pure function.

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace agent {

// Up to 64 letters, digits, hyphens and underscores, with no hyphen in front.
constexpr bool is_plain_name(std::string_view text) {
    constexpr std::size_t bytes_max = 64;
    const auto is_plain = [](char c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
               c == '-' || c == '_';
    };
    return !text.empty() && text.size() <= bytes_max && text.front() != '-' &&
           std::all_of(text.begin(), text.end(), is_plain);
}

}  // namespace agent
