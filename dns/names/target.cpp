#include "dns/names/target.hpp"

#include "agent/base/model/tagged_address.hpp"

#include <algorithm>
#include <array>

namespace dns {

namespace {

bool is_hostname(std::string_view text) {
    return !text.empty() && text.find_first_not_of("abcdefghijklmnopqrstuvwxyz"
                                                   "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                                   "0123456789-_.") == std::string_view::npos;
}

bool is_in_domain(const Grammar& grammar, std::string_view address) {
    const auto host = parse_host_ip(address) ? std::nullopt : parse_hostname(address);
    return host && fold(*host).ends_with(grammar.domain());
}

// Converts any text to a label. Long text is cut at a character boundary and gets a hash, so that
// it stays unique.
std::string label_of(const std::string& text) {
    if (text.size() <= label_bytes_max) return text;
    constexpr std::size_t hash_bytes = 17;  // "~" and 16 digits
    std::size_t kept = label_bytes_max - hash_bytes;
    const auto continues = [&](char c) { return (static_cast<unsigned char>(c) & 0xC0U) == 0x80; };
    while (kept > 0 && continues(text[kept])) --kept;
    std::string label = text.substr(0, kept) + "~";
    const auto hash = hash_octets(octets(text), 1);
    for (int shift = 60; shift >= 0; shift -= 4) label += "0123456789abcdef"[hash >> shift & 15U];
    return label;
}

}  // namespace

bool is_mapped(const IpAddress& address) {
    constexpr std::array<std::uint8_t, 12> prefix{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF};
    return address.size == 16 && std::equal(prefix.begin(), prefix.end(), address.bytes.begin());
}

std::optional<IpAddress> parse_host_ip(std::string_view text) {
    const auto parsed = parse_ip(text);
    if (!parsed || !is_mapped(*parsed)) return parsed;
    IpAddress address;
    address.size = 4;
    std::copy_n(parsed->bytes.begin() + 12, 4, address.bytes.begin());
    return address;
}

std::optional<Labels> parse_hostname(std::string_view text) {
    if (!is_hostname(text)) return std::nullopt;
    return parse_name(text);
}

std::optional<Target> find_target(const Grammar& grammar, std::string_view address) {
    if (const auto ip = parse_host_ip(address)) {
        const auto owner = grammar.address_target(*ip);
        return Target{owner + grammar.domain(), owner, ip};
    }
    const auto host = parse_hostname(address);
    return host ? std::optional(Target{*host, {}, {}}) : std::nullopt;
}

// Uses the node's name only if the node is published with this address. A lost node is not
// published.
std::optional<Target> find_target(const Grammar& grammar,
                                  const agent::catalog::InstanceView& instance,
                                  std::string_view address) {
    const bool is_lost = instance.is_held();
    if (instance.node && !is_lost && address == instance.node->record.address) {
        const auto ip = parse_host_ip(address);
        const auto published = agent::catalog::lan_addresses(instance.node->record);
        const auto owner = grammar.node_target(instance.record.node());
        if (ip && owner && (published[0] == address || published[1] == address))
            return Target{*owner + grammar.domain(), *owner, ip};
    }
    return find_target(grammar, address);
}

bool has_name_in_domain(const Grammar& grammar, const agent::catalog::InstanceView& instance) {
    const auto is_in = [&](std::string_view address) { return is_in_domain(grammar, address); };
    return is_in(instance.address()) ||
           std::ranges::any_of(agent::catalog::lan_addresses(instance), is_in) ||
           std::ranges::any_of(instance.record.tagged_addresses(), [&](const auto& tagged) {
               return is_in(agent::read_tagged_host(tagged.second.address).host);
           });
}

std::optional<agent::catalog::InstanceView>
without_name_in_domain(const Grammar& grammar, const agent::catalog::InstanceView& instance) {
    auto record = instance.record.unpack();
    auto& service = record.service;
    const auto name = fold(service.address);
    if (name.starts_with(fold(record.node) + ".node.") ||
        name.starts_with(fold(service.name) + ".service."))
        service.address.clear();
    std::erase_if(service.tagged_addresses, [&](const auto& tagged) {
        return is_in_domain(grammar, agent::read_tagged_host(tagged.second.address).host);
    });
    auto copy = instance;
    copy.record = agent::PackedRecord(record);
    return has_name_in_domain(grammar, copy) ? std::nullopt : std::optional(std::move(copy));
}

std::optional<Labels> browse_name(const Grammar& grammar,
                                  const agent::catalog::InstanceView& instance,
                                  const Labels& type) {
    const auto& record = instance.record;
    std::string text(record.id());
    if (!record.node().empty()) text.append("@").append(record.node());
    Labels labels;
    labels.reserve(1 + text.size() + type.size());
    if (text == "*" || !append_label(labels, label_of(text))) return std::nullopt;
    labels += type;
    if (!grammar.fits(labels)) return std::nullopt;
    return labels;
}

}  // namespace dns
