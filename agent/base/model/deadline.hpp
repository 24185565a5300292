#pragma once
// The end of something that is shared through the tree: a lease, a drain or a permit.
//
// Fed by:  its writer, which says how long it lasts; the master, which says when that is over.
// Read by: DeadlineKeeper.
// Thread:  any; values and pure functions.
// Holds:   a deadline is stored beside a time of day, which is for people and for earlier releases.

#include "agent/base/model/fields.hpp"

#include <chrono>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

namespace agent {

// A reading of the counter that the master advances. It is not a time of day, and cannot step.
struct ClusterTime {
    std::int64_t ms = 0;

    ClusterTime operator+(std::chrono::milliseconds more) const { return {ms + more.count()}; }
    std::chrono::milliseconds operator-(ClusterTime other) const {
        return std::chrono::milliseconds(ms - other.ms);
    }
    auto operator<=>(const ClusterTime&) const = default;
};

struct Deadline {
    std::int64_t lasts_ms = 0;           // 0: there is no end, or an earlier release has written it
    std::optional<ClusterTime> at = {};  // nothing: the master has not seen it yet

    // The whole duration. For a record of an earlier release, it is the time until `until_ms`.
    [[nodiscard]] std::chrono::milliseconds length(std::int64_t until_ms,
                                                   std::int64_t now_ms) const;
    // The master's step: it begins the duration if that has not begun, and returns what is left.
    // It also corrects `until_ms` if that is wrong by `until_error_max` or more.
    std::chrono::milliseconds settle(ClusterTime now, std::int64_t& until_ms, std::int64_t now_ms);

    bool operator==(const Deadline&) const = default;
};

inline constexpr std::chrono::milliseconds until_error_max{2000};

constexpr auto fields_of(const ClusterTime*) {
    return std::tuple{Field{&ClusterTime::ms, {.znode = "ms"}}};
}
constexpr auto fields_of(const Deadline*) {
    return std::tuple{Field{&Deadline::lasts_ms, {.znode = "lasts"}},
                      Field{&Deadline::at, {.znode = "at"}, {.optional = true}}};
}
inline constexpr std::string_view deadline_key = "deadline";

// A record with its deadline. The catalog has only the record, because earlier releases read the
// catalog's packed form.
template <class Record>
struct Timed : Record {
    Timed(Record record = {}, Deadline end = {}) : Record(std::move(record)), deadline(end) {}

    Deadline deadline;

    bool operator==(const Timed&) const = default;
    bool operator==(const Record& other) const { return Record::operator==(other); }
};
using TimedDrain = Timed<Drain>;

// Adds the deadline, if there is one, to a JSON object that has other members.
std::string with_deadline(std::string object, const Deadline& deadline);
// Returns an empty deadline if the object has no valid one.
Deadline decode_deadline(std::string_view object);

}  // namespace agent
