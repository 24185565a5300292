#include "coord/base/encoding.hpp"

#include <algorithm>
#include <charconv>
#include <openssl/evp.h>

namespace coord {
namespace {

void append_hex(std::string& out, char c, std::string_view digits) {
    const auto byte = static_cast<unsigned char>(c);
    out += digits[byte >> 4U];
    out += digits[byte & 0xFU];
}

// Joiners stay, because scripts and emoji need them.
bool is_unprintable(char32_t point) {
    const auto is_in = [point](char32_t first, char32_t last) {
        return point >= first && point <= last;
    };
    return point < 0x20 || is_in(0x7F, 0x9F) ||  // C0, DEL, C1
           is_in(0x2028, 0x2029) ||              // line and paragraph separator
           point == 0x061C || is_in(0x200E, 0x200F) ||
           is_in(0x202A, 0x202E) ||                                      // change the direction
           point == 0x200B || is_in(0x2060, 0x2069) || point == 0xFEFF;  // invisible
}

std::string escape_of(char32_t point) {
    if (point == '\n') return "\\n";
    if (point == '\r') return "\\r";
    if (point == '\t') return "\\t";
    return "\\u" + to_hex(std::string{static_cast<char>(point >> 8U), static_cast<char>(point)});
}

}  // namespace

Utf8Character first_character(std::string_view text) {
    const auto byte = [&](std::size_t at) { return static_cast<unsigned char>(text[at]); };
    const auto lead = byte(0);
    if (lead < 0x80) return {1, lead};
    if (lead < 0xC2 || lead > 0xF4) return {1, {}};
    const std::size_t size = lead < 0xE0 ? 2 : lead < 0xF0 ? 3 : 4;
    // The second byte has a smaller range where the character would be overlong, a surrogate or
    // beyond Unicode.
    unsigned char first = lead == 0xE0 ? 0xA0 : lead == 0xF0 ? 0x90 : 0x80;
    unsigned char last = lead == 0xED ? 0x9F : lead == 0xF4 ? 0x8F : 0xBF;
    char32_t point = lead & (0xFFU >> (size + 1));
    for (std::size_t at = 1; at < size; ++at) {
        if (at == text.size() || byte(at) < first || byte(at) > last) return {at, {}};
        point = point << 6U | (byte(at) & 0x3FU);
        first = 0x80;
        last = 0xBF;
    }
    return {size, point};
}

std::string printable(std::string_view text, std::string_view kept) {
    std::string out;
    out.reserve(text.size());
    while (!text.empty()) {
        const auto [bytes, point] = first_character(text);
        const auto next = text.substr(0, point ? bytes : 1);
        if ((point && !is_unprintable(*point)) || kept.find(next) != std::string_view::npos)
            out += next;
        else
            out += point ? escape_of(*point) : "\\x" + to_hex(next);
        text.remove_prefix(next.size());
    }
    return out;
}

std::string utf8_of(char32_t point) {
    if (point > 0x10ffff || (point >= 0xd800 && point < 0xe000)) point = 0xfffd;
    const auto byte = [](char32_t value) { return static_cast<char>(value); };
    const auto last = [&](unsigned shift) { return byte(0x80U | (point >> shift & 0x3fU)); };
    if (point < 0x80) return {byte(point)};
    if (point < 0x800) return {byte(0xc0U | point >> 6U), last(0)};
    if (point < 0x10000) return {byte(0xe0U | point >> 12U), last(6), last(0)};
    return {byte(0xf0U | point >> 18U), last(12), last(6), last(0)};
}

std::string to_hex(std::string_view bytes) {
    std::string out;
    out.reserve(2 * bytes.size());
    for (const char c : bytes) append_hex(out, c, "0123456789abcdef");
    return out;
}

std::string to_base64(std::string_view bytes) {
    std::string out((bytes.size() + 2) / 3 * 4, '\0');
    ::EVP_EncodeBlock(
        reinterpret_cast<unsigned char*>(out.data()),  // ends with a zero, as `out` does
        reinterpret_cast<const unsigned char*>(bytes.data()),
        static_cast<int>(bytes.size()));
    return out;
}

std::optional<std::string> from_base64(std::string_view text) {
    if (text.empty()) return std::string();
    // OpenSSL skips white space around the text, and wants the padding complete.
    const auto padding = text.size() - std::min(text.find_last_not_of('=') + 1, text.size());
    const bool is_padded = text.size() % 4 == 0 && padding <= 2;
    const auto plain = text.substr(0, text.size() - padding);
    if (!is_padded || plain.find_first_of("= \t\r\n") != std::string_view::npos)
        return std::nullopt;
    std::string out(text.size() / 4 * 3, '\0');
    const auto size = ::EVP_DecodeBlock(reinterpret_cast<unsigned char*>(out.data()),
                                        reinterpret_cast<const unsigned char*>(text.data()),
                                        static_cast<int>(text.size()));
    if (size < 0) return std::nullopt;
    out.resize(static_cast<std::size_t>(size) - padding);
    return out;
}

bool is_unreserved(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '.' || c == '_' || c == '~';
}

std::string percent_encode(std::string_view text, bool (*is_plain)(char)) {
    std::string out;
    out.reserve(text.size());
    for (const char c : text) {
        if (is_plain(c)) {
            out += c;
        } else {
            out += '%';
            append_hex(out, c, "0123456789ABCDEF");
        }
    }
    return out;
}

std::optional<std::string> percent_decode(std::string_view text) {
    std::string out;
    out.reserve(text.size());
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (text[at] != '%') {
            out += text[at];
            continue;
        }
        const auto digits = text.substr(at + 1, 2);
        const auto* const end = digits.data() + digits.size();
        unsigned char byte = 0;
        if (digits.size() < 2 || std::from_chars(digits.data(), end, byte, 16).ptr != end) {
            return std::nullopt;
        }
        out += static_cast<char>(byte);
        at += 2;
    }
    return out;
}

}  // namespace coord
