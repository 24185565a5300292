#pragma once
// Decides what the record of a service should say, so that a missing one can be named.
//
// Fed by:  ServiceKeeper, with the record in /roster/expected and what ServiceSightings has seen.
// Read by: ServiceKeeper, which writes the changes.
// Thread:  any; pure functions, and values.
// Holds:   a service without instances is forgotten after 72 hours, unless a command expects it.
//          `roster expect NAME 0` lasts until the service is back, so that the next loss is noticed.

#include "agent/base/model/ages.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/expectations/expectation.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace agent::overview {

inline constexpr std::chrono::hours missed_services_kept{72};
// A service that has lived this long is established. It stays so if it is deregistered for no longer.
inline constexpr std::chrono::minutes established_after{10};

// How the last instance of a service went.
struct ServiceEnd {
    std::shared_ptr<const catalog::ServiceView> last = {};  // null: this agent has not seen it
    Now at = {};
    std::int64_t index = 0;  // of the catalog
    std::string host = {};
    std::string loss = {};  // empty: it was deregistered
};

struct SeenService {
    const catalog::ServiceView* living = nullptr;  // null: it has no registered instance
    std::optional<ServiceEnd> end = {};            // that the record does not know yet
    std::string sink = {};                         // that has its very name
    const ServiceEnd* shrinking = nullptr;         // how the others went, if one instance is left
    std::int64_t record_written_at = 0;            // the transaction that last wrote its record
};

// Whether an instance is registered. Those that the guard holds are not.
bool is_living(const catalog::ServiceView* service);

// Whether the change may alter the record. An instance's health only decides whether its service is
// established, and such records are reviewed as time passes.
bool needs_review(const catalog::Change<catalog::ServiceView>& service);

// Returns the record that the service should have; nothing: none. `known` is empty if it has none.
// `ages` has the times in the records, and must last from one review to the next.
std::optional<expectations::Expectation>
review(expectations::Expectation known, const SeenService& seen, Now now, Ages& ages);

}  // namespace agent::overview
