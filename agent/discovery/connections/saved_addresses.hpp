#pragma once
// The numbers of virtual addresses as a file, so that the next start has them without a core.
//
// Fed by:  AddressStore.
// Read by: AddressStore, at the next start.
// Thread:  any; values and pure functions.
// Fails:   decoding returns an error message for a damaged file.

#include "coord/base/parsed.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace agent::connections {

struct SavedAddresses {
    std::string origin;                            // see AddressStoreOptions
    std::map<std::string, std::uint32_t> numbers;  // by service
    // By "tag.service". They stand apart, because release 0.4.0 refuses such a name in `numbers`.
    std::map<std::string, std::uint32_t> tagged = {};

    bool operator==(const SavedAddresses&) const = default;
};

std::string encode(const SavedAddresses& saved);
coord::Parsed<SavedAddresses> decode_saved_addresses(std::string_view text);

}  // namespace agent::connections
