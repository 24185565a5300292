#pragma once
// Writes redirections to the kernel's map while the programs read it.
//
// Fed by:  Hook.
// Thread:  one at a time.
// Holds:   a head counts only slots that exist: the slots are written first, then the head, and
//          spare slots are erased last. The heads of an address form a list. It keeps no copy, so
//          another process can take over.
// Fails:   see bpf/kernel.hpp. If the map is full, a service gets only the slots that fit.

#include "agent/base/bpf/kernel.hpp"
#include "agent/discovery/connections/hook_program.hpp"
#include "agent/discovery/connections/slots.hpp"

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

namespace agent::connections {

// A service needs one entry, and one for each instance. The empty map takes 4 MiB.
inline constexpr std::uint32_t map_entries_max = 1U << 18U;

class SlotMap {
public:
    SlotMap(bpf::Handle map, net::Ipv4Range range) : map_(std::move(map)), range_(range) {}

    // All addresses must be in the range.
    void write(const Redirection& redirection);
    [[nodiscard]] bool contains(net::Ipv4 address) const;
    // Erases all entries that these do not need.
    void keep_only(const std::vector<Redirection>& redirections);

    [[nodiscard]] bool is_full() const { return !incomplete_.empty(); }
    [[nodiscard]] const bpf::Handle& handle() const { return map_; }

private:
    [[nodiscard]] std::uint32_t number_of(net::Ipv4 address) const;
    // Returns how many have fitted.
    std::uint32_t write_slots(EntryKey first, const Targets& targets);
    // Returns false if the head has not fitted. `next`: see MapEntry.
    bool write_head(EntryKey key, const PortTargets& targets, std::uint32_t next);
    void erase_head(EntryKey key);
    void erase_spare_slots(const MapEntry& old, const MapEntry& head);

    bpf::Handle map_;
    net::Ipv4Range range_;
    std::set<std::uint32_t> incomplete_;  // numbers
};

}  // namespace agent::connections
