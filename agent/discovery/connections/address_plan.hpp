#pragma once
// Decides one transaction of the master: which services get a number, and which records change.
//
// Fed by:  AddressKeeper, with the services that have changed.
// Read by: AddressKeeper, which commits the writes together with the counter.
// Thread:  any one; no I/O.
// Holds:   a service keeps its number. Only if none is free does the one that has been unused for
//          longest go to another service. No znode is written twice.

#include "agent/discovery/connections/address_book.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace agent::connections {

struct AddressWrite {
    std::string service;
    std::optional<AddressRecord> record;  // none: remove it
    std::optional<std::int32_t> version;  // none: create it

    bool operator==(const AddressWrite&) const = default;
};

struct PlanFacts {
    std::uint32_t size = 0;     // of the range; at least 1
    std::int64_t now_ms = 0;    // only orders the unused numbers
    bool may_renumber = false;  // a service whose number is beyond `size`
    std::function<bool(const std::string& service)> is_living;
    // Whether the service has gone so lately that resolvers may still have its address.
    std::function<bool(const std::string& service)> is_cached;
};

class AddressPlan {
public:
    enum class Outcome : std::uint8_t { done, later, full };

    // The book must not change while the plan is made.
    AddressPlan(const AddressBook& book, std::uint32_t last, PlanFacts facts);

    // Leaves out a quarter to a half of the free numbers. After a restore, programs may remember
    // numbers that the tree has lost. `random` tells two restores of one backup apart.
    void skip_ahead(std::uint32_t random);
    Outcome review(const std::string& service);

    [[nodiscard]] const std::vector<AddressWrite>& writes() const { return writes_; }
    [[nodiscard]] std::uint32_t last() const { return last_; }

private:
    [[nodiscard]] std::optional<std::uint32_t> take_free();
    [[nodiscard]] std::optional<std::uint32_t> take_unused();
    void write(const std::string& service, std::optional<AddressRecord> record);

    const AddressBook& book_;
    PlanFacts facts_;
    std::uint32_t last_;
    std::uint32_t unseen_;  // numbers that the search has not looked at
    std::size_t records_;   // after these writes
    AddressBook::Unused::const_iterator next_unused_;
    std::set<std::string> written_;
    std::vector<AddressWrite> writes_;
};

}  // namespace agent::connections
