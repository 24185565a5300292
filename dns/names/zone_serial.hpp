#pragma once
// The serial of our zones: a transaction id of the core, reduced to 32 bits so that RFC 1982 serial
// arithmetic can compare it.
//
// Fed by:  AnswerCompiler and Transfers, with the index of an exact publication.
// Thread:  any; pure functions.
// Holds:   agents with the same catalog have the same serial. It keeps growing as long as elections
//          of an Apache ZooKeeper ensemble are less than 2^28 transactions apart and no secondary
//          misses eight of them in a row. It also survives a restore of our own core that loses
//          less than 2^30 transactions.

#include "agent/discovery/catalog/catalog.hpp"

#include <cstdint>

namespace dns {

// On Apache ZooKeeper, the upper half of an index is the election epoch. Each election resets the
// lower half, so each epoch adds about 2^28 to keep the serial growing. Our own core adds 256 to
// the upper half when its state is restored, which adds 2^30 to the serial.
inline std::uint32_t serial_of(agent::CatalogIndex changed_at) {
    constexpr std::uint32_t step = (1U << 28U) + (1U << 22U);
    const auto index = static_cast<std::uint64_t>(changed_at);
    return static_cast<std::uint32_t>(index) + static_cast<std::uint32_t>(index >> 32U) * step;
}

// Whether `serial` is later than `than` (RFC 1982 §3.2).
inline bool is_later(std::uint32_t serial, std::uint32_t than) {
    return serial != than && serial - than < 0x8000'0000U;
}

}  // namespace dns
