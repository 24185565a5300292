#include "agent/discovery/connections/address_plan.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace agent::connections {

AddressPlan::AddressPlan(const AddressBook& book, std::uint32_t last, PlanFacts facts)
    : book_(book),
      facts_(std::move(facts)),
      last_(last),
      unseen_(facts_.size),
      records_(book.records().size()),
      next_unused_(book.unused().begin()) {
    assert(facts_.size > 0);
}

void AddressPlan::skip_ahead(std::uint32_t random) {
    const auto quarter = (facts_.size - book_.count_taken(facts_.size) + 3) / 4;
    if (quarter == 0) return;
    // A million is more than a backup can lack, and keeps this loop short in a large range.
    const auto least = std::min(quarter, 1'000'000U);
    for (auto left = least + random % least; left > 0;) {
        last_ = last_ >= facts_.size ? 1 : last_ + 1;
        if (!book_.is_taken(last_)) --left;
    }
}

AddressPlan::Outcome AddressPlan::review(const std::string& service) {
    if (written_.contains(service)) return Outcome::later;
    const auto* stored = book_.find(service);
    const auto held = book_.number_of(service);
    AddressRecord wanted{held};
    if (!facts_.is_living(service)) {
        if (stored == nullptr) return Outcome::done;
        if (held == 0) {
            write(service, std::nullopt);
            return Outcome::done;
        }
        wanted.unused_ms = stored->record.unused_ms != 0 ? stored->record.unused_ms : facts_.now_ms;
    } else if (held == 0 || (held > facts_.size && facts_.may_renumber)) {
        auto number = stored != nullptr || records_ < addresses_max ? take_free() : std::nullopt;
        if (!number) number = take_unused();
        if (!number) return Outcome::full;
        wanted.number = *number;
    }
    if (stored == nullptr || stored->is_damaged || stored->record != wanted) write(service, wanted);
    return wanted.unused_ms == 0 && wanted.number > facts_.size ? Outcome::later : Outcome::done;
}

std::optional<std::uint32_t> AddressPlan::take_free() {
    for (auto number = last_; unseen_ > 0;) {
        --unseen_;
        number = number >= facts_.size ? 1 : number + 1;
        if (!book_.is_taken(number)) return last_ = number;
    }
    return std::nullopt;
}

std::optional<std::uint32_t> AddressPlan::take_unused() {
    while (next_unused_ != book_.unused().end()) {
        const auto& service = (next_unused_++)->second;
        const auto number = book_.number_of(service);
        if (number == 0 || number > facts_.size) continue;
        if (written_.contains(service) || facts_.is_living(service)) continue;
        if (facts_.is_cached(service)) continue;
        write(service, std::nullopt);
        return number;
    }
    return std::nullopt;
}

void AddressPlan::write(const std::string& service, std::optional<AddressRecord> record) {
    const auto* stored = book_.find(service);
    if (stored == nullptr) ++records_;
    if (!record) --records_;
    written_.insert(service);
    writes_.push_back(
        {service, record, stored == nullptr ? std::nullopt : std::optional(stored->version)});
}

}  // namespace agent::connections
