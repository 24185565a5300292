#include "agent/discovery/catalog/lookup_times.hpp"

#include <algorithm>

namespace agent::catalog {
namespace {

constexpr std::uint64_t lookup_second_mask = (std::uint64_t{1} << 29U) - 1;  // 17 years

// FNV-1a. Its high bits are the better ones, so the last step mixes them into the low bits.
std::uint64_t hash_lookup(LookupWay way, std::string_view service) {
    std::uint64_t hash = 0xcbf29ce484222325U + static_cast<std::uint64_t>(way);
    for (const char c : service) {
        const auto folded = c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c;
        hash = (hash ^ static_cast<unsigned char>(folded)) * 0x100000001b3U;
    }
    hash = (hash ^ hash >> 32U) * 0x9e3779b97f4a7c15U;
    return hash ^ hash >> 32U;
}

bool is_lookup_of(std::uint64_t entry, std::uint64_t hash) {
    return entry != 0 && (entry ^ hash) <= lookup_second_mask;
}

}  // namespace

// The first second is 1.
std::uint64_t LookupTimes::second_at(SteadyTime now) const {
    const auto seconds = std::chrono::floor<std::chrono::seconds>(now - start_).count();
    return static_cast<std::uint64_t>(seconds + 1) & lookup_second_mask;
}

void LookupTimes::note(LookupWay way, std::string_view service, SteadyTime now) {
    const auto hash = hash_lookup(way, service);
    const auto wanted = (hash & ~lookup_second_mask) | second_at(now);
    auto& entries = buckets_[hash % bucket_count].entries;
    for (;;) {
        auto* place = &entries.front();
        auto found = place->load(std::memory_order_relaxed);
        for (auto& entry : entries) {
            if (is_lookup_of(found, hash)) break;
            const auto other = entry.load(std::memory_order_relaxed);
            const bool is_older = (other & lookup_second_mask) < (found & lookup_second_mask);
            if (!is_older && !is_lookup_of(other, hash)) continue;
            place = &entry;
            found = other;
        }
        if (is_lookup_of(found, hash) && found >= wanted) return;
        if (place->compare_exchange_weak(found, wanted, std::memory_order_relaxed)) return;
    }
}

LookupTimes::Last LookupTimes::find(LookupWay way, std::string_view service, SteadyTime now) const {
    const auto hash = hash_lookup(way, service);
    const auto second = second_at(now);
    std::uint64_t newest = 0;  // of the service
    std::uint64_t oldest = second;
    for (const auto& entry : buckets_[hash % bucket_count].entries) {
        const auto found = entry.load(std::memory_order_relaxed);
        if (is_lookup_of(found, hash)) newest = std::max(newest, found & lookup_second_mask);
        oldest = std::min(oldest, found & lookup_second_mask);
    }
    const auto age = [second](std::uint64_t then) {
        return std::chrono::seconds(second - std::min(then, second));
    };
    if (newest != 0) return {age(newest), age(1)};
    return {std::nullopt, age(oldest + 1)};
}

}  // namespace agent::catalog
