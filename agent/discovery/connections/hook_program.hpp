#pragma once
// The BPF programs that redirect connect(), and the layout of the map that they read.
//
// Fed by:  Hook, which loads them. SlotMap writes the map.
// Thread:  any; a pure function.
// Holds:   the range is a constant of the program, so no entry of the map can redirect another
//          address. No call to an address of the range goes on unchanged, except in the network
//          namespace of another agent.

#include "agent/base/net/ipv4_range.hpp"

#include <cstdint>
#include <linux/bpf.h>
#include <utility>
#include <vector>

namespace agent::connections {

// The next release takes the map over. If its layout changes, change the name of its pin too.
struct EntryKey {
    // The address without the range's prefix, in network byte order: the map outlasts a new range.
    std::uint32_t number = 0;
    std::uint32_t index = 0;  // of a slot, or head_index
};
inline constexpr std::uint32_t head_index = UINT32_MAX;
inline constexpr std::uint32_t first_host_index = 1U << 30U;  // the containers' slots begin at 0

// A named port has a head and slots of its own. Their indexes have the highest bit, then the bit of
// first_host_index, the port in network byte order, and the slot.
inline constexpr std::uint32_t named_port_bit = 1U << 31U;
inline constexpr std::uint32_t named_port_shift = 14;
inline constexpr std::uint32_t named_head_slot = (1U << named_port_shift) - 1;

struct MapEntry {
    // The kernel reuses a replaced entry at once, even while a program reads it. So the program
    // compares this copy afterwards.
    EntryKey key;
    std::uint32_t container_slots = 0;  // in a head
    std::uint32_t host_slots = 0;       // in a head; 0: the host uses the containers' slots
    std::uint64_t threshold = 0;        // in a slot: see Slot
    std::uint64_t first = 0;            // in a slot: port << 32 | address, in network byte order
    std::uint64_t second = 0;           // in a head: the index of the next head; 0: there is none
};

// The programs keep this with each socket that they redirect. Both are packed as MapEntry::first.
struct SocketOrigin {
    std::uint64_t asked = 0;
    std::uint64_t target = 0;
};

std::uint64_t pack_endpoint(net::Ipv4 address, std::uint16_t port);
std::pair<net::Ipv4, std::uint16_t> unpack_endpoint(std::uint64_t packed);

struct ProgramOptions {
    net::Ipv4Range range;
    std::uint64_t network = 0;  // the cookie of the agent's network namespace
    int slots = -1;             // the descriptor of the map of MapEntry
    int networks = -1;          // that of the map whose keys are the cookies of all agents
    int origins = -1;           // that of the map of SocketOrigin
    int tcp_targets = -1;       // that of the set of the targets that TCP sockets have drawn
    int udp_addresses = -1;     // that of the set of the addresses that UDP sockets have asked for
    bool sets_errno = true;     // needs Linux 6.1; otherwise a refusal is EPERM
};

// `call` is one of `hooked_calls`. A UDP socket that was redirected gets its replies from the virtual
// address. Other datagrams to the range are refused: their replies would come from another address.
std::vector<::bpf_insn> make_program(::bpf_attach_type call, const ProgramOptions& options);

}  // namespace agent::connections
