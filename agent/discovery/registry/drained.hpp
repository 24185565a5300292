#pragma once
// The drains of a host and its services, and the znode that stores them.
//
// Fed by:  Drains (/roster/drained/<node>), Registrations (its line of the file).
// Thread:  any; pure functions.
// Holds:   the znode's size and all its texts are limited, because any program may write it.

#include "agent/base/model/deadline.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/service.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::registry {

struct Drained {
    std::optional<TimedDrain> host;              // with all its services
    std::map<std::string, TimedDrain> services;  // by id; they need not be registered right now

    [[nodiscard]] bool empty() const { return !host && services.empty(); }
    // In these two, an empty id stands for the host.
    [[nodiscard]] std::optional<TimedDrain> find(const std::string& service_id) const;
    void set(const std::string& service_id, std::optional<TimedDrain> drain);
    // The services whose drains differ from those of `other`, by id.
    [[nodiscard]] std::vector<std::string> differences(const Drained& other) const;
    // Makes this equal to `other`, and returns whether anything changed. Copies only the
    // differences, since thousands of services may be drained individually.
    bool become(const Drained& other);

    bool operator==(const Drained&) const = default;
};

// A change to apply to a list that others may have changed in the meantime.
struct DrainChange {
    Drained before;
    Drained after;

    // Makes the two differ in this drain, so that apply() sets it whatever the list has by then.
    void set(const std::string& service_id, std::optional<TimedDrain> drain);
    // The services whose drains differ between the two; an empty id stands for the host.
    [[nodiscard]] std::vector<std::string> changed() const;
    // Changes only those drains.
    void apply(Drained& to) const;
    // Shortens those drains by the time for which they have been in force without the core.
    void count_down(std::chrono::milliseconds passed);
};

std::string encode(const TimedDrain& drain);
std::string encode(const Drained& drained);
Parsed<Drained> decode_drained(std::string_view json);
// Refuses a reason that is too long.
std::optional<TimedDrain> read_limited_drain(const JsonReader& in, std::string_view key);

inline constexpr std::string_view drained_root = "/roster/drained";
std::string drained_path(std::string_view node);

// How long it takes until no agent returns a newly drained service.
inline constexpr std::chrono::milliseconds agents_follow_within{500};

inline constexpr std::size_t drained_bytes_max = 512U << 10U;  // of one host, as JSON
inline constexpr std::size_t reason_bytes_max = 1024;

}  // namespace agent::registry
