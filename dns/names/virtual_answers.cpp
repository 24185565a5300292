#include "dns/names/virtual_answers.hpp"

#include "dns/wire/message.hpp"
#include "dns/wire/octets.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace dns {
namespace {

constexpr std::uint32_t interfaces_good_for_s = 5;

// Other bridges, such as br0, may lead to other hosts or to virtual machines.
bool is_container_bridge(std::string_view name) {
    const auto is_numbered = [&](std::string_view prefix, std::string_view digits) {
        return name.size() > prefix.size() && name.starts_with(prefix) &&
               name.find_first_not_of(digits, prefix.size()) == std::string_view::npos;
    };
    if (name.size() == 15 && is_numbered("br-", "0123456789abcdef")) return true;
    return name == "docker_gwbridge" ||
           std::ranges::any_of(std::array{"docker", "podman", "cni-podman", "cni", "lxcbr"},
                               [&](const char* kind) { return is_numbered(kind, "0123456789"); });
}

}  // namespace

void VirtualAnswers::apply(const agent::connections::VirtualNames& names) {
    for (const auto& change : names.changes) {
        const auto key = Grammar::virtual_key(change.service);
        if (!key) continue;
        if (!change.after) {
            table_.remove(Space::forward, *key);
            continue;
        }
        std::array<std::uint8_t, 4> rdata{};
        write_u32(rdata.data(), *change.after);
        AnswerBuilder builder;
        builder.add(
            rr::a, static_cast<std::uint32_t>(agent::connections::address_ttl.count()), rdata);
        AnswerSet answers;
        answers[Slot::a] = builder.build();
        table_.put(Space::forward, *key, std::move(answers));
    }
    table_.commit(Freshness::current);
}

void VirtualAnswers::set_interfaces(const agent::net::OwnAddresses& addresses, std::uint32_t now) {
    Networks networks{{}, now};
    for (const auto& own : addresses) {
        const auto address = parse_ip(own.address);
        if (!address || own.address.starts_with("fe80:")) continue;  // Every link has that network.
        const std::size_t all_bits = address->is_v4() ? 32 : 128;
        networks.prefixes.push_back(
            {*address, is_container_bridge(own.interface) ? own.prefix_bits : all_bits});
    }
    networks_.store(std::move(networks));
}

bool VirtualAnswers::claims(Octets key) const {
    constexpr std::string_view wildcard{"\1*\7virtual"};
    if (Grammar::virtual_name(key).empty()) return false;
    const auto* own = zone_.find(Space::forward, key);
    if (own != nullptr && own->has_records()) return false;
    if (!zone_.has_wildcards()) return true;
    const auto of_parent = std::string("\1*").append(text(key.subspan(1U + key[0])));
    return zone_.find(Space::forward, octets(wildcard)) == nullptr &&
           zone_.find(Space::forward, octets(of_parent)) == nullptr;
}

std::optional<agent::net::Ipv4> VirtualAnswers::address_of(std::string_view service) const {
    const auto key = Grammar::virtual_key(service);
    const auto* answers = key && claims(octets(*key)) ? find(octets(*key)) : nullptr;
    const auto* answer = answers == nullptr ? nullptr : answers->find(Slot::a);
    if (answer == nullptr) return std::nullopt;
    return read_u32(answer->record(0).last(4), 0);
}

bool VirtualAnswers::is_here(const IpAddress& client) const {
    return contains(networks_.load()->prefixes, client);
}

bool VirtualAnswers::knows_interfaces(std::uint32_t now) const {
    return now - networks_.load()->read_at <= interfaces_good_for_s;
}

}  // namespace dns
