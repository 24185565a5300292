#pragma once
// Packs entries of the journal, as Segments::append() takes them.

#include "agent/base/model/packed.hpp"
#include "agent/status/journal/entry.hpp"

#include <vector>

namespace support {

inline std::vector<agent::Packed<agent::journal::Entry>>
packed_entries(const std::vector<agent::journal::Entry>& entries) {
    return {entries.begin(), entries.end()};
}

}  // namespace support
