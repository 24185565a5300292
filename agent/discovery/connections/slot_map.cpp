// Tested by: tests/system/virtual_test.py
#include "agent/discovery/connections/slot_map.hpp"

#include "agent/discovery/connections/hook_program.hpp"

#include <arpa/inet.h>
#include <bit>
#include <cassert>
#include <map>

namespace agent::connections {
namespace {

std::uint64_t packed(EntryKey key) { return std::bit_cast<std::uint64_t>(key); }

std::uint64_t packed(const Target& target) {
    return std::uint64_t{htons(target.port)} << 32U | htonl(target.address);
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

std::uint32_t
SlotMap::write_slots(std::uint32_t number, std::uint32_t first, const Targets& targets) {
    std::uint32_t count = 0;
    for (const auto& slot : make_slots(targets)) {
        const MapEntry entry{.key = {number, first + count},
                             .threshold = slot.threshold,
                             .first = packed(slot.first),
                             .second = packed(slot.second)};
        if (!bpf::write_entry(map_, packed(entry.key), &entry)) {
            incomplete_.insert(number);
            break;
        }
        ++count;
    }
    return count;
}

void SlotMap::write(const Redirection& redirection) {
    const auto number = number_of(redirection.address);
    incomplete_.erase(number);
    MapEntry head{.key = {number, head_index}};
    MapEntry old = head;
    const bool is_new = !bpf::read_entry(map_, packed(head.key), &old);
    if (redirection.of_containers.empty() && redirection.of_host.empty()) {
        bpf::erase_entry(map_, packed(head.key));
    } else if (is_new && !bpf::write_entry(map_, packed(head.key), &head)) {
        incomplete_.insert(number);
    } else {
        head.container_slots = write_slots(number, 0, redirection.of_containers);
        head.host_slots = write_slots(number, first_host_index, redirection.of_host);
        bpf::write_entry(map_, packed(head.key), &head);
    }
    for (auto slot = head.container_slots; slot < old.container_slots; ++slot)
        bpf::erase_entry(map_, packed(EntryKey{number, slot}));
    for (auto slot = head.host_slots; slot < old.host_slots; ++slot)
        bpf::erase_entry(map_, packed(EntryKey{number, first_host_index + slot}));
}

void SlotMap::keep_only(const std::vector<Redirection>& redirections) {
    std::map<std::uint32_t, const Redirection*> kept;
    for (const auto& each : redirections) kept[number_of(each.address)] = &each;
    const auto is_needed = [&kept](EntryKey key) {
        const auto found = kept.find(key.number);
        if (found == kept.end()) return false;
        return key.index == head_index || key.index < found->second->of_containers.size() ||
               key.index - first_host_index < found->second->of_host.size();
    };
    for (const auto key : bpf::list_keys(map_))
        if (!is_needed(std::bit_cast<EntryKey>(key))) bpf::erase_entry(map_, key);
    std::erase_if(incomplete_, [&kept](auto number) { return !kept.contains(number); });
}

}  // namespace agent::connections
