#pragma once
// The value that somebody meant who wrote NAME="value" into an env file, or saved it on Windows.
// `docker run --env-file` and others pass the quotes and the CR on.
//
// Fed by:  variables of the environment, and labels.
// Thread:  any; a pure function.

#include <string_view>

namespace agent {

// Returns the text without the white space around it, and then without one pair of quotes around
// it and a comment after them. "a","b" keeps its quotes, because they are not one pair.
constexpr std::string_view unquoted(std::string_view text) {
    constexpr std::string_view spaces = " \t\r\n";
    const auto first = text.find_first_not_of(spaces);
    if (first == std::string_view::npos) return {};
    text = text.substr(first, text.find_last_not_of(spaces) + 1 - first);
    const auto close = text.find(text[0], 1);
    if ((text[0] != '"' && text[0] != '\'') || close == std::string_view::npos) return text;
    const auto rest = text.find_first_not_of(spaces, close + 1);
    return rest == std::string_view::npos || text[rest] == '#' ? text.substr(1, close - 1) : text;
}

}  // namespace agent
