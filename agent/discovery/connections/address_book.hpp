#pragma once
// Indexes the records of virtual addresses: which service has which number, and which numbers are
// free or unused.
//
// Fed by:  AddressStore, with the changes of its mirror.
// Read by: AddressStore, AddressPlan.
// Thread:  any one; no I/O.
// Holds:   a number has one holder. If several records have it, the one written first wins, so all
//          hosts agree.

#include "agent/discovery/connections/virtual_address.hpp"
#include "coord/base/change.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace agent::connections {

// A record as it stands in the tree.
struct StoredAddress {
    std::string service;
    AddressRecord record = {};    // if damaged: as it was before, or without a number
    std::int32_t version = 0;     // of its znode
    std::int64_t written_at = 0;  // the transaction that wrote the record
    bool is_damaged = false;
};

class AddressBook {
public:
    using Unused = std::set<std::pair<std::int64_t, std::string>>;  // since when, and the service

    // Adds the services whose number may have changed to `affected`.
    void apply(const coord::Change<StoredAddress>& change, std::set<std::string>& affected);

    // Null if the service has no record.
    [[nodiscard]] const StoredAddress* find(std::string_view service) const;
    // Returns 0 if the service holds no number.
    [[nodiscard]] std::uint32_t number_of(std::string_view service) const;
    [[nodiscard]] bool is_taken(std::uint32_t number) const { return holder(number) != nullptr; }
    // Counts the taken numbers from 1 to `size`. It looks at each.
    [[nodiscard]] std::uint32_t count_taken(std::uint32_t size) const;
    [[nodiscard]] const Unused& unused() const { return unused_; }
    [[nodiscard]] const auto& records() const { return records_; }

private:
    struct Claim {
        std::uint32_t number = 0;
        std::int64_t written_at = 0;
        std::string service = {};

        bool operator<(const Claim& other) const;
    };

    [[nodiscard]] const std::string* holder(std::uint32_t number) const;

    std::map<std::string, std::shared_ptr<const StoredAddress>, std::less<>> records_;
    std::set<Claim> claims_;
    Unused unused_;
};

}  // namespace agent::connections
