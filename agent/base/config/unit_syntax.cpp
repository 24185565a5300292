#include "agent/base/config/unit_syntax.hpp"

#include "coord/base/encoding.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <fnmatch.h>
#include <utility>

namespace agent::config {
namespace {

constexpr std::string_view unit_spaces = " \t\r\n";

std::string_view trim_space(std::string_view text) {
    const auto first = text.find_first_not_of(unit_spaces);
    if (first == std::string_view::npos) return {};
    return text.substr(first, text.find_last_not_of(unit_spaces) - first + 1);
}

std::string_view take_line(std::string_view& text) {
    const auto end = text.find('\n');
    auto line = text.substr(0, end);
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
    if (line.ends_with('\r')) line.remove_suffix(1);
    return line;
}

// Two backslashes at the end of a line are an escaped one.
bool is_continued(std::string_view line) {
    const auto last = line.find_last_not_of('\\');
    const auto backslashes = line.size() - (last == std::string_view::npos ? 0 : last + 1);
    return backslashes % 2 == 1;
}

UnitLine read_line(std::string_view line, std::string& section, int number) {
    line = trim_space(line);
    if (line.starts_with('[')) {
        section = line.ends_with(']') ? line.substr(1, line.size() - 2) : line;
        return {section, {}, {}, number};
    }
    const auto equals = line.find('=');
    if (equals == std::string_view::npos) return {section, std::string(line), {}, number};
    return {section,
            std::string(trim_space(line.substr(0, equals))),
            std::string(trim_space(line.substr(equals + 1))),
            number};
}

struct Escape {
    char letter;
    char meaning;
};
constexpr Escape escapes[] = {{'a', '\a'},
                              {'b', '\b'},
                              {'f', '\f'},
                              {'n', '\n'},
                              {'r', '\r'},
                              {'t', '\t'},
                              {'v', '\v'},
                              {'\\', '\\'},
                              {'"', '"'},
                              {'\'', '\''},
                              {'s', ' '}};

// Reads the code of a character, which has `digits` digits.
std::optional<std::uint32_t> take_number(std::string_view& text, std::size_t digits, int base) {
    std::uint32_t number = 0;
    if (text.size() < digits) return std::nullopt;
    const auto* end = text.data() + digits;
    const auto [stop, error] = std::from_chars(text.data(), end, number, base);
    if (error != std::errc{} || stop != end || number == 0) return std::nullopt;
    text.remove_prefix(digits);
    return number;
}

// Reads the escape sequence after a backslash. Unknown ones are kept.
std::string take_escape(std::string_view& text) {
    if (text.empty()) return "\\";
    const char letter = text.front();
    const auto* const known =
        std::find_if(std::begin(escapes), std::end(escapes), [&](const auto& escape) {
            return escape.letter == letter;
        });
    if (known != std::end(escapes)) {
        text.remove_prefix(1);
        return {known->meaning};
    }
    if (letter >= '0' && letter <= '7') {
        const auto byte = take_number(text, 3, 8);
        return byte && *byte < 256 ? std::string(1, static_cast<char>(*byte)) : "\\";
    }
    auto rest = text.substr(1);
    const auto digits = letter == 'x' ? 2U : letter == 'u' ? 4U : letter == 'U' ? 8U : 0U;
    const auto number = digits == 0 ? std::nullopt : take_number(rest, digits, 16);
    if (!number) return "\\";
    text = rest;
    return letter == 'x' ? std::string(1, static_cast<char>(*number)) : coord::utf8_of(*number);
}

}  // namespace

std::vector<UnitLine> read_unit_lines(std::string_view text) {
    std::vector<UnitLine> lines;
    text = coord::without_byte_order_mark(text);
    std::string section;
    std::string joined;
    int first = 0;
    for (int number = 1; !text.empty(); ++number) {
        const auto line = take_line(text);
        const auto content = trim_space(line);
        if (content.starts_with('#') || content.starts_with(';')) continue;
        if (first == 0) first = number;
        joined += line;
        const bool continues = is_continued(line);
        if (continues) joined.back() = ' ';
        if (continues && !text.empty()) continue;
        if (!trim_space(joined).empty()) lines.push_back(read_line(joined, section, first));
        joined.clear();
        first = 0;
    }
    return lines;
}

std::optional<std::vector<std::string>> split_words(std::string_view value) {
    std::vector<std::string> words;
    bool is_in_word = false;
    char quote = '\0';
    while (!value.empty()) {
        const char c = value.front();
        value.remove_prefix(1);
        const bool is_space = quote == '\0' && unit_spaces.find(c) != std::string_view::npos;
        if (!is_space && !is_in_word) words.emplace_back();
        is_in_word = !is_space;
        if (is_space) continue;
        if (c == '\\') {
            words.back() += take_escape(value);
        } else if (quote == '\0' && (c == '"' || c == '\'')) {
            quote = c;
        } else if (quote != '\0' && c == quote) {
            quote = '\0';
        } else {
            words.back() += c;
        }
    }
    if (quote != '\0') return std::nullopt;
    return words;
}

std::string quote_word(std::string_view word) {
    const bool is_plain = word.find_first_of(" \t\r\n\v\f\a\b\\\"'") == std::string_view::npos;
    if (is_plain && !word.empty()) return std::string(word);
    std::string quoted = "\"";
    for (const char c : word) {
        const auto* const escape =
            std::find_if(std::begin(escapes), std::end(escapes), [&](const auto& each) {
                return each.meaning == c && c != ' ' && c != '\'';
            });
        if (escape != std::end(escapes))
            quoted.append({'\\', escape->letter});
        else
            quoted += c;
    }
    return quoted + '"';
}

std::string match_unit(const std::string& pattern,
                       const std::string& unit,
                       const std::vector<std::string>& aliases) {
    const auto matches = [&](const std::string& name) {
        return name == pattern || ::fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
    };
    if (matches(unit)) return unit;
    if (pattern.find_first_of("*?[") < pattern.find('@')) return {};
    const auto alias = std::ranges::find_if(aliases, matches);
    return alias == aliases.end() ? "" : *alias;
}

}  // namespace agent::config
