#include "agent/discovery/connections/address_book.hpp"

#include <tuple>

namespace agent::connections {

bool AddressBook::Claim::operator<(const Claim& other) const {
    return std::tie(number, written_at, service) <
           std::tie(other.number, other.written_at, other.service);
}

void AddressBook::apply(const coord::Change<StoredAddress>& change,
                        std::set<std::string>& affected) {
    const auto& service = change.either().service;
    const auto note_holder = [&](std::uint32_t number) {
        if (const auto* name = holder(number)) affected.insert(*name);
    };
    affected.insert(service);
    if (const auto* before = find(service)) {
        claims_.erase({before->record.number, before->written_at, service});
        unused_.erase({before->record.unused_ms, service});
        note_holder(before->record.number);
        records_.erase(service);
    }
    if (!change.after) return;
    const auto& record = change.after->record;
    note_holder(record.number);
    records_.emplace(service, change.after);
    if (record.number != 0) claims_.insert({record.number, change.after->written_at, service});
    if (record.unused_ms != 0) unused_.emplace(record.unused_ms, service);
}

const StoredAddress* AddressBook::find(std::string_view service) const {
    const auto found = records_.find(service);
    return found == records_.end() ? nullptr : found->second.get();
}

const std::string* AddressBook::holder(std::uint32_t number) const {
    const auto first = claims_.lower_bound({number});
    return first != claims_.end() && first->number == number ? &first->service : nullptr;
}

std::uint32_t AddressBook::number_of(std::string_view service) const {
    const auto* stored = find(service);
    const auto* name = stored == nullptr ? nullptr : holder(stored->record.number);
    return name != nullptr && *name == service ? stored->record.number : 0;
}

std::uint32_t AddressBook::count_taken(std::uint32_t size) const {
    std::uint32_t count = 0;
    std::uint32_t last = 0;
    for (const auto& claim : claims_) {
        if (claim.number > size) break;
        if (std::exchange(last, claim.number) != claim.number) ++count;
    }
    return count;
}

}  // namespace agent::connections
