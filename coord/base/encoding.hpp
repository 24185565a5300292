#pragma once
// Text encodings: UTF-8, hexadecimal, base64 and percent-encoding.
//
// Thread:  any; pure functions.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace coord {

inline constexpr std::string_view replacement_character = "\xEF\xBF\xBD";  // U+FFFD

// Removes the byte order mark that some editors put in front of UTF-8.
constexpr std::string_view without_byte_order_mark(std::string_view text) {
    constexpr std::string_view mark = "\xEF\xBB\xBF";
    return text.substr(text.starts_with(mark) ? mark.size() : 0);
}

struct Utf8Character {
    std::size_t bytes = 0;          // if invalid: the length that one U+FFFD replaces
    std::optional<char32_t> point;  // nullopt: invalid
};
// Decodes the first character of `text`, which must not be empty. Unicode 15, table 3-7.
Utf8Character first_character(std::string_view text);
std::string utf8_of(char32_t point);  // U+FFFD for a number that is not a character

// Makes text safe for terminals and logs. Control characters, line separators and characters that
// reorder text or are invisible become "\n", "\r", "\t" or "\u001b"; invalid UTF-8 becomes "\xff".
// The bytes in `kept` stay. A second call changes nothing.
std::string printable(std::string_view text, std::string_view kept = {});

std::string to_hex(std::string_view bytes);     // lower case
std::string to_base64(std::string_view bytes);  // RFC 4648 §4, padded
std::optional<std::string> from_base64(std::string_view text);

// RFC 3986 §2.3: letters, digits and "-._~".
bool is_unreserved(char c);
// Encodes every character for which `is_plain` is false.
std::string percent_encode(std::string_view text, bool (*is_plain)(char) = is_unreserved);
// Returns nullopt if a '%' is not followed by two hexadecimal digits.
std::optional<std::string> percent_decode(std::string_view text);

}  // namespace coord
