#pragma once
// Reads and writes the syntax of systemd's unit files: sections, settings, comments and quotes.
//
// Fed by:  unit_file.cpp, for [X-Roster]; unit_drop_in.cpp, for a unit's ExecStop=.
// Thread:  any; pure functions.
// Source:  systemd.syntax(7).

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::config {

// A line, joined with its continuation lines.
struct UnitLine {
    std::string section;
    std::string key;                   // empty: the section's header
    std::optional<std::string> value;  // none: the line has no '='
    int number = 0;                    // of its first line
};

std::vector<UnitLine> read_unit_lines(std::string_view text);

// Splits a value at its spaces. Quotes and backslashes keep them. Returns nothing if a quote is left
// open.
std::optional<std::vector<std::string>> split_words(std::string_view value);
// Quotes the word if split_words() would not return it as it is.
std::string quote_word(std::string_view word);

// Returns the name of the unit that `unit = PATTERN` means; empty: none. As in systemctl, a wildcard
// does not match aliases. It may stand for the instance of a template's alias, though.
std::string match_unit(const std::string& pattern,
                       const std::string& unit,
                       const std::vector<std::string>& aliases);

}  // namespace agent::config
