#include "agent/base/net/target.hpp"

#include "coord/base/encoding.hpp"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>

namespace agent::net {
namespace {

constexpr std::size_t target_bytes_max = 1024;
constexpr std::string_view punycode_digits = "abcdefghijklmnopqrstuvwxyz0123456789";

// RFC 3492 §6.1.
std::uint32_t next_punycode_bias(std::uint32_t delta, std::uint32_t points, bool is_first) {
    delta /= is_first ? 700 : 2;
    delta += delta / points;
    std::uint32_t bias = 0;
    for (; delta > 455; bias += 36) delta /= 35;
    return bias + 36 * delta / (delta + 38);
}

// RFC 3492 §3.3.
std::string punycode_number(std::uint32_t number, std::uint32_t bias) {
    std::string out;
    for (std::uint32_t k = 36;; k += 36) {
        const auto threshold = k <= bias ? 1 : std::min(k - bias, 26U);
        if (number < threshold) return out + punycode_digits[number];
        out += punycode_digits[threshold + (number - threshold) % (36 - threshold)];
        number = (number - threshold) / (36 - threshold);
    }
}

// RFC 3492 §6.3. The limit of a target's size keeps the numbers below 2^32.
std::string to_punycode(const std::u32string& label) {
    std::string out;
    std::set<char32_t> others;
    for (const auto point : label) {
        if (point < 0x80)
            out += static_cast<char>(point);
        else
            others.insert(point);
    }
    if (others.empty()) return out;
    const auto plain = static_cast<std::uint32_t>(out.size());
    if (plain > 0) out += '-';
    std::uint32_t done = plain;
    std::uint32_t delta = 0;
    std::uint32_t bias = 72;
    char32_t next = 0x80;
    for (const auto other : others) {
        delta += (other - next) * (done + 1);
        for (const auto point : label) {
            if (point < other) ++delta;
            if (point != other) continue;
            out += punycode_number(delta, bias);
            bias = next_punycode_bias(delta, done + 1, done == plain);
            delta = 0;
            ++done;
        }
        ++delta;
        next = other + 1;
    }
    return "xn--" + out;
}

// Returns nothing for bytes that are not UTF-8, and for typographic spaces, dashes and quotes.
std::optional<std::string> to_ascii_name(std::string_view name) {
    std::string out;
    std::u32string label;
    while (!name.empty()) {
        const auto character = coord::first_character(name);
        const auto point = character.point.value_or(0x80);
        if ((point >= 0x80 && point < 0xc0) || (point >= 0x2000 && point < 0x3040))
            return std::nullopt;
        name.remove_prefix(character.bytes);
        if (point == '.') {
            out += to_punycode(label) + '.';
            label.clear();
        } else {
            const bool is_capital = point >= 0xc0 && point <= 0xde && point != 0xd7;
            label += is_capital ? static_cast<char32_t>(point + 0x20) : point;
        }
    }
    return out + to_punycode(label);
}

}  // namespace

std::string_view without_outer_blanks(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
    return text.substr(0, text.find_last_not_of(' ') + 1);
}

std::optional<HostPort> parse_target(std::string_view text) {
    text = without_outer_blanks(text);
    const auto colon = text.rfind(':');
    if (colon == std::string_view::npos || text.size() > target_bytes_max) return std::nullopt;
    const auto host = to_ascii_name(colon == 0 ? "127.0.0.1" : text.substr(0, colon));
    auto target = host ? parse_host_port(*host + std::string(text.substr(colon))) : std::nullopt;
    if (target && target->port == 0) return std::nullopt;
    return target;
}

}  // namespace agent::net
