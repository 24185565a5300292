#include "agent/discovery/catalog/instance_list.hpp"

#include "coord/base/encoding.hpp"

#include <boost/asio/ip/address.hpp>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

namespace agent::catalog {
namespace {

constexpr std::size_t fault_bytes_max = 100;
constexpr char32_t not_a_character = 0xFFFD;

// U+FF01 to U+FF5E are the full-width forms of ASCII characters.
constexpr char32_t wide_first = 0xFF01;
constexpr char32_t wide_last = 0xFF5E;
constexpr char32_t wide_to_ascii = 0xFEE0;

// Commas and semicolons of other scripts, and quotation marks. Unicode 15.
constexpr std::array<char32_t, 31> commas{
    0x055D, 0x060C, 0x061B, 0x07F8, 0x1363, 0x1364, 0x1802, 0x1808, 0x2018, 0x2019, 0x201A,
    0x201C, 0x201D, 0x201E, 0x2E32, 0x2E34, 0x2E35, 0x2E41, 0x2E49, 0x3001, 0xA4FE, 0xA60D,
    0xA6F5, 0xFE10, 0xFE11, 0xFE14, 0xFE50, 0xFE51, 0xFE54, 0xFF64, 0x37E};

bool is_line_end(char32_t c) {
    return c == '\n' || c == '\r' || c == '\v' || c == '\f' || c == 0x85 || c == 0x2028 ||
           c == 0x2029;
}

bool is_blank(char32_t c) {
    return c == ' ' || c == '\t' || c == 0 || c == 0xA0 || c == 0x1680 ||
           (c >= 0x2000 && c <= 0x200A) || c == 0x202F || c == 0x205F || c == 0x3000;
}

// Zero-width characters, and the byte order mark.
bool is_invisible(char32_t c) { return (c >= 0x200B && c <= 0x200F) || c == 0x2060 || c == 0xFEFF; }

// Returns the text with only three separators left: ' ', ',' and '\n'.
std::string with_plain_separators(std::string_view text) {
    std::string plain;
    plain.reserve(text.size());
    while (!text.empty()) {
        const auto next = coord::first_character(text);
        auto c = next.point.value_or(not_a_character);
        if (c >= wide_first && c <= wide_last) c -= wide_to_ascii;
        if (is_line_end(c))
            plain += '\n';
        else if (is_blank(c))
            plain += ' ';
        else if (c == ',' || c == ';' || c == '"' || c == '\'' ||
                 std::find(commas.begin(), commas.end(), c) != commas.end())
            plain += ',';
        else if (c < 0x80)
            plain += static_cast<char>(c);
        else if (!is_invisible(c))
            plain += text.substr(0, next.bytes);
        text.remove_prefix(next.bytes);
    }
    return plain;
}

std::string_view trimmed(std::string_view text) {
    const auto first = text.find_first_not_of(" \n");
    if (first == std::string_view::npos) return {};
    return text.substr(first, text.find_last_not_of(" \n") - first + 1);
}

// "[a, b]", but not "[fd00::1]:80, [fd00::2]:80".
std::string_view without_outer_brackets(std::string_view text) {
    if (!text.starts_with('[') || !text.ends_with(']')) return text;
    std::size_t depth = 0;
    for (std::size_t i = 0; i < text.size(); ++i) {
        if (text[i] == '[') ++depth;
        if (text[i] == ']' && --depth == 0)
            return i + 1 < text.size() ? text : text.substr(1, i - 1);
    }
    return text;
}

std::vector<std::string_view> split(std::string_view text, std::string_view separators) {
    std::vector<std::string_view> parts;
    while (!text.empty()) {
        const auto end = std::min(text.find_first_of(separators), text.size());
        if (const auto part = trimmed(text.substr(0, end)); !part.empty()) parts.push_back(part);
        text.remove_prefix(std::min(end + 1, text.size()));
    }
    return parts;
}

// One text for each address. None if no client could connect to it.
std::optional<std::string> read_address(std::string_view text) {
    if (text.find('%') != std::string_view::npos || !net::is_ip_address(text)) return std::nullopt;
    auto ip = boost::asio::ip::make_address(std::string(text));
    if (ip.is_v6() && ip.to_v6().is_v4_mapped())
        ip = boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, ip.to_v6());
    if (ip.is_unspecified() || ip.is_multicast()) return std::nullopt;
    return ip.to_string();
}

// A name without a dot leads nowhere outside its own domain, and "retries:3" is none.
std::optional<std::string> read_domain(std::string_view text) {
    if (text.ends_with('.')) text.remove_suffix(1);
    const auto dot = text.rfind('.');
    if (dot == std::string_view::npos || !net::is_domain(text)) return std::nullopt;
    const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
    const auto top = text.substr(dot + 1);
    if (std::all_of(top.begin(), top.end(), is_digit)) return std::nullopt;
    std::string name(text);
    for (char& c : name)
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    return name;
}

std::optional<net::HostPort> read_place(std::string_view text) {
    const bool is_bracketed = text.starts_with('[') && text.ends_with(']');
    if (auto ip = read_address(is_bracketed ? text.substr(1, text.size() - 2) : text))
        return net::HostPort{std::move(*ip), 0};
    const auto place = net::parse_host_port(text);
    if (!place || place->port == 0) return std::nullopt;
    auto host = read_address(place->host);
    if (!host) host = read_domain(place->host);
    if (!host) return std::nullopt;
    return net::HostPort{std::move(*host), place->port};
}

class Places {
public:
    // Blanks separate entries, but also the words of a sentence that has an address.
    void read(std::string_view element) {
        std::vector<net::HostPort> places;
        const auto words = split(element, " ");
        std::string_view wrong;
        for (const auto word : words) {
            if (auto place = read_place(word))
                places.push_back(std::move(*place));
            else if (wrong.empty())
                wrong = word;
        }
        const auto faults = words.size() - places.size();
        if (places.size() <= faults) return leave_out(element, 1);
        if (faults > 0) leave_out(wrong, faults);
        for (auto& place : places) add(std::move(place));
    }
    void leave_out(std::string_view entry, std::size_t count) {
        if (list.faults == 0) list.fault = entry.substr(0, fault_bytes_max);
        list.faults += count;
    }

    InstanceList list;

private:
    void add(net::HostPort place) {
        if (known_.contains({place.host, place.port})) return;
        if (list.places.size() == listed_places_max) return leave_out(net::format(place), 1);
        known_.emplace(place.host, place.port);
        list.places.push_back(std::move(place));
    }

    std::set<std::pair<std::string, std::uint16_t>> known_;
};

}  // namespace

std::optional<InstanceList> parse_instance_list(std::string_view text) {
    if (text.empty() || text.size() > list_bytes_max) return std::nullopt;
    const auto plain = with_plain_separators(text);
    const auto whole = trimmed(plain);
    if (net::is_ip_address(whole)) return std::nullopt;
    Places places;
    for (const auto element : split(without_outer_brackets(whole), ",\n")) places.read(element);
    auto& list = places.list;
    // Entries above the limit are valid: they do not make the rest doubtful.
    const bool is_full = list.places.size() == listed_places_max;
    if (list.places.empty() || (list.places.size() < list.faults && !is_full)) return std::nullopt;
    return std::move(list);
}

}  // namespace agent::catalog
