#include "agent/base/net/decimal.hpp"

#include <charconv>

namespace agent::net {

std::optional<std::int64_t> parse_decimal(std::string_view text) {
    constexpr std::string_view spaces = " \t\r\n";
    while (!text.empty() && spaces.find(text.front()) != spaces.npos) text.remove_prefix(1);
    while (!text.empty() && spaces.find(text.back()) != spaces.npos) text.remove_suffix(1);
    if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
    std::int64_t number = 0;
    const auto* end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, number);
    if (error != std::errc{} || stop != end) return std::nullopt;
    return number;
}

}  // namespace agent::net
