// Tested by: tests/system/virtual_test.py
#include "agent/discovery/connections/slot_map.hpp"

#include <arpa/inet.h>
#include <bit>
#include <cassert>
#include <map>

namespace agent::connections {
namespace {

std::uint64_t packed(EntryKey key) { return std::bit_cast<std::uint64_t>(key); }

std::uint64_t packed(const Target& target) { return pack_endpoint(target.address, target.port); }

std::uint32_t head_of_port(std::uint16_t port) {
    return named_port_bit | std::uint32_t{htons(port)} << named_port_shift | named_head_slot;
}

// Returns the first of the containers' slots that a head counts.
std::uint32_t first_slot_of(std::uint32_t head) {
    return head == head_index ? 0 : head - named_head_slot;
}

bool is_entry_of(const Redirection& redirection, std::uint32_t index) {
    if (index == head_index) return true;
    const auto* targets = &redirection.any;
    auto slot = index & ~first_host_index;
    if ((index & named_port_bit) != 0) {
        const auto port = ntohs(static_cast<std::uint16_t>(index >> named_port_shift));
        if (!redirection.named.contains(port)) return false;
        targets = &redirection.named.at(port);
        slot &= named_head_slot;
        if (slot == named_head_slot) return true;
    }
    return slot <
           ((index & first_host_index) != 0 ? targets->of_host : targets->of_containers).size();
}

}  // namespace

std::uint32_t SlotMap::number_of(net::Ipv4 address) const {
    assert(range_.contains(address));
    return htonl(address - range_.base);
}

bool SlotMap::contains(net::Ipv4 address) const {
    MapEntry head;
    return bpf::read_entry(map_, packed(EntryKey{number_of(address), head_index}), &head);
}

std::uint32_t SlotMap::write_slots(EntryKey first, const Targets& targets) {
    const bool is_named = (first.index & named_port_bit) != 0;
    std::uint32_t count = 0;
    for (const auto& slot : make_slots(targets)) {
        const MapEntry entry{.key = {first.number, first.index + count},
                             .threshold = slot.threshold,
                             .first = packed(slot.first),
                             .second = packed(slot.second)};
        if ((is_named && count == named_head_slot) ||
            !bpf::write_entry(map_, packed(entry.key), &entry)) {
            incomplete_.insert(first.number);
            break;
        }
        ++count;
    }
    return count;
}

void SlotMap::erase_spare_slots(const MapEntry& old, const MapEntry& head) {
    const auto [number, index] = head.key;
    const auto first = first_slot_of(index);
    for (auto slot = head.container_slots; slot < old.container_slots; ++slot)
        bpf::erase_entry(map_, packed(EntryKey{number, first + slot}));
    for (auto slot = head.host_slots; slot < old.host_slots; ++slot)
        bpf::erase_entry(map_, packed(EntryKey{number, first + first_host_index + slot}));
}

bool SlotMap::write_head(EntryKey key, const PortTargets& targets, std::uint32_t next) {
    MapEntry head{.key = key, .second = next};
    MapEntry old = head;
    bpf::read_entry(map_, packed(key), &old);
    const auto first = first_slot_of(key.index);
    head.container_slots = write_slots({key.number, first}, targets.of_containers);
    head.host_slots = write_slots({key.number, first + first_host_index}, targets.of_host);
    // In a full map, a new head takes the place of its last slot.
    while (!bpf::write_entry(map_, packed(key), &head)) {
        incomplete_.insert(key.number);
        const auto larger = head;
        if (head.host_slots + head.container_slots == 0) return false;
        --(head.host_slots > 0 ? head.host_slots : head.container_slots);
        erase_spare_slots(larger, head);
    }
    erase_spare_slots(old, head);
    return true;
}

void SlotMap::erase_head(EntryKey key) {
    MapEntry old{.key = key};
    bpf::read_entry(map_, packed(key), &old);
    bpf::erase_entry(map_, packed(key));
    erase_spare_slots(old, {.key = key});
}

void SlotMap::write(const Redirection& redirection) {
    const auto number = number_of(redirection.address);
    incomplete_.erase(number);
    std::set<std::uint32_t> spare_heads;
    MapEntry old;
    for (auto index = head_index; index != 0 && !spare_heads.contains(index) &&
                                  bpf::read_entry(map_, packed(EntryKey{number, index}), &old);
         index = static_cast<std::uint32_t>(old.second))
        spare_heads.insert(index);
    std::uint32_t last = 0;
    const auto add = [&](std::uint32_t index, const PortTargets& targets) {
        if (write_head({number, index}, targets, last)) last = index;
        spare_heads.erase(index);
    };
    for (const auto& [port, targets] : redirection.named) add(head_of_port(port), targets);
    if (redirection != Redirection{redirection.address}) add(head_index, redirection.any);
    for (const auto index : spare_heads) erase_head({number, index});
}

void SlotMap::keep_only(const std::vector<Redirection>& redirections) {
    std::map<std::uint32_t, const Redirection*> kept;
    for (const auto& each : redirections) kept[number_of(each.address)] = &each;
    const auto is_needed = [&kept](EntryKey key) {
        const auto found = kept.find(key.number);
        return found != kept.end() && is_entry_of(*found->second, key.index);
    };
    for (const auto key : bpf::list_keys(map_))
        if (!is_needed(std::bit_cast<EntryKey>(key))) bpf::erase_entry(map_, key);
    std::erase_if(incomplete_, [&kept](auto number) { return !kept.contains(number); });
}

}  // namespace agent::connections
