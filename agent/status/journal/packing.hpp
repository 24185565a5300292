#pragma once
// Writes entries in few octets: each text once, then its number; times and indexes as differences.
//
// Fed by:  SegmentWriter. A segment begins with a new Packer, and is read with a new Unpacker.
// Read by: read_segment().
// Thread:  any; values without files.
// Holds:   an Unpacker that has read everything so far can go on as the Packer.
// Fails:   unpack() returns nothing for octets that no Packer has written.

#include "agent/status/journal/entry.hpp"
#include "coord/base/compact_map.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

namespace agent::journal {

class Packer {
public:
    void pack(const Entry& entry, std::string& to);
    // Takes one entry from the front of `octets`.
    std::optional<Entry> unpack(std::string_view& octets);

private:
    void pack_text(const std::string& text, std::string& to);
    bool unpack_text(std::string_view& octets, std::string& text);
    void learn(const std::string& text);

    static constexpr std::uint16_t texts_max = 20'000;  // Later ones are written each time.

    coord::CompactMap<std::uint16_t> numbers_;  // of the texts, from 1
    std::uint16_t learned_ = 0;
    std::deque<std::string> texts_;  // only those that were unpacked
    std::int64_t time_ms_ = 0;
    std::uint64_t index_ = 0;
};

}  // namespace agent::journal
