#pragma once
// Remembers when this host was last asked for each service, to the second.
//
// Fed by:  DNS and HTTP, with every lookup; also with those of names that do not exist.
// Read by: Questions, for `roster services NAME --clients`.
// Thread:  any. A lookup takes no lock, and writes only if its second is new for the service.
// Holds:   the table has a fixed size, and has only hashes of the names. If it is full, the oldest
//          lookups make room, and `known_for` says how far back it still reaches.

#include "agent/base/model/now.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace agent::catalog {

enum class LookupWay : std::uint8_t { dns, http };

class LookupTimes {
public:
    struct Last {
        std::optional<std::chrono::seconds> ago;  // nothing: there was none within `known_for`
        std::chrono::seconds known_for{};
    };

    explicit LookupTimes(SteadyTime start) : start_(start) {}

    // The case of the name does not matter.
    void note(LookupWay way, std::string_view service, SteadyTime now);
    [[nodiscard]] Last find(LookupWay way, std::string_view service, SteadyTime now) const;

private:
    // Each entry has a part of the name's hash, and then the second of its last lookup. 0: it is free.
    using Entries = std::array<std::atomic<std::uint64_t>, 8>;
    struct alignas(sizeof(Entries)) Bucket {
        Entries entries{};
    };
    static constexpr std::size_t bucket_count = 2048;

    [[nodiscard]] std::uint64_t second_at(SteadyTime now) const;

    const SteadyTime start_;
    std::array<Bucket, bucket_count> buckets_{};
};

}  // namespace agent::catalog
