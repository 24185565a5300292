// Tested by: tests/system/warnings_test.py
#include "agent/discovery/catalog/meta_settings.hpp"

#include "agent/base/config/spelling.hpp"
#include "agent/base/model/external_check.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/duration.hpp"
#include "coord/base/encoding.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <span>

namespace agent::catalog {
namespace {

constexpr std::size_t alpn_bytes_max = 255;
constexpr std::size_t scheme_bytes_max = 62;  // a label, less the underscore

struct MetaSetting {
    std::string_view key;
    bool (*takes)(const std::string& value);
    const char* values;
};

template <auto Parse>
bool is_parsed(const std::string& value) {
    return Parse(value).has_value();
}

std::optional<std::uint16_t> parse_number(std::string_view text, std::uint16_t max) {
    std::uint16_t number = 0;
    const auto* const end = text.data() + text.size();
    const auto read = std::from_chars(text.data(), end, number);
    if (read.ec != std::errc{} || read.ptr != end || number > max) return std::nullopt;
    return number;
}

bool is_true_or_false(const std::string& value) { return value == "true" || value == "false"; }

constexpr auto settings_of_service = std::to_array<MetaSetting>({
    {priority_key, is_parsed<parse_priority>, "a whole number from 0 to 32767"},
    {none_healthy_key, is_parsed<parse_none_healthy>, R"("all" or "none")"},
    {floor_key, is_parsed<parse_floor>, R"(a whole percentage from 0 to 100, such as "60")"},
    {ttl_key, is_parsed<parse_ttl>, R"(a duration of at most 168h, such as "30s")"},
    {addresses_key, is_parsed<parse_addresses>, "a whole number from 0 to 1000"},
    {alpn_key, is_parsed<parse_alpn>, R"(protocols in at most 254 bytes, such as "h2,h3")"},
    {scheme_key, is_parsed<parse_scheme>, R"(a scheme other than "tcp", such as "https")"},
    {listener_key, is_true_or_false, R"("true" or "false")"},
});

constexpr auto settings_of_node = std::to_array<MetaSetting>({
    {asks_for_checks_key, is_true_or_false, R"("true" or "false")"},
    {"external-probe", is_true_or_false, R"("true" or "false")"},
});

// Metadata may have any key, so only a key with one mistake counts, such as "dns_floor".
bool is_misspelt(std::string_view given, std::string_view key) {
    return given.size() <= key.size() + 1 && given.size() + 1 >= key.size() &&
           config::edit_distance(given, key) <= 1;
}

std::string name_ignored(std::span<const MetaSetting> settings,
                         const std::map<std::string, std::string>& meta) {
    std::string line;
    const auto add = [&](const std::string& key, const std::string& right) {
        if (!line.empty()) line += "; ";
        line += "the metadata " + coord::printable(key) + " is ignored: it must be " + right;
    };
    for (const auto& [key, takes, values] : settings) {
        if (const auto found = meta.find(std::string(key)); found != meta.end()) {
            if (!takes(found->second)) add(found->first, values);
            continue;
        }
        for (const auto& [given, value] : meta)
            if (is_misspelt(given, key)) add(given, "spelt " + std::string(key));
    }
    return line;
}

}  // namespace

std::optional<std::uint16_t> parse_priority(std::string_view text) {
    return parse_number(text, priority_max);
}

std::optional<bool> parse_none_healthy(std::string_view text) {
    return text == "all" || text == "none" ? std::optional(text == "all") : std::nullopt;
}

std::optional<std::chrono::seconds> parse_ttl(std::string_view text) {
    const auto duration = net::parse_duration(text);
    if (!duration || *duration > ttl_max) return std::nullopt;
    return std::chrono::duration_cast<std::chrono::seconds>(*duration);
}

std::optional<std::uint16_t> parse_floor(std::string_view text) {
    if (text.ends_with('%')) text.remove_suffix(1);
    return parse_number(text, 100);
}

std::optional<std::uint16_t> parse_addresses(std::string_view text) {
    return parse_number(text, addresses_max);
}

std::optional<std::string> parse_alpn(std::string_view text) {
    std::string wire;
    for (;;) {
        const auto comma = std::min(text.find(','), text.size());
        auto protocol = text.substr(0, comma);
        while (protocol.starts_with(' ')) protocol.remove_prefix(1);
        while (protocol.ends_with(' ')) protocol.remove_suffix(1);
        if (protocol.empty() || wire.size() + 1 + protocol.size() > alpn_bytes_max) {
            return std::nullopt;
        }
        wire += static_cast<char>(protocol.size());
        wire += protocol;
        if (comma == text.size()) return wire;
        text.remove_prefix(comma + 1);
    }
}

std::optional<std::string> parse_scheme(std::string_view text) {
    auto scheme = fold_case(text);
    if (!is_dns_label(scheme) || scheme.size() > scheme_bytes_max || scheme == "tcp") {
        return std::nullopt;
    }
    if (scheme == "http" || scheme == "ws" || scheme == "wss") scheme = "https";
    return scheme;
}

std::string warn_of_service_meta(const std::map<std::string, std::string>& meta) {
    return name_ignored(settings_of_service, meta);
}

std::string warn_of_node_meta(const std::map<std::string, std::string>& meta) {
    return name_ignored(settings_of_node, meta);
}

}  // namespace agent::catalog
