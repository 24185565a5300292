#pragma once
// The state of a service: how many instances serve, and what is wrong with the worst one.
//
// Fed by:  the catalog's views.
// Read by: Picture.
// Thread:  any; a pure function.
// Holds:   an instance serves if it is in the answers and is not critical. DNS answers and HTTP
//          lists use the same select().

#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/expectations/expectation.hpp"
#include "agent/discovery/gate/planned_work.hpp"
#include "agent/discovery/verdict/selection.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace agent::overview {

// From the best to the worst.
enum class Level : std::uint8_t {
    well,
    off,      // some instances are out on purpose or start, the others serve
    trouble,  // an instance warns, fails, or is held although its host is lost, or is lacking
    few,      // fewer than half of those that should serve do
    down,     // none serves
};
constexpr std::array<std::string_view, 5> words(Level) {
    return {"well", "off", "trouble", "few", "down"};
}

// The instance that failed first, among the worst.
struct Worst {
    std::string instance;
    std::string host;
    std::string why;
    std::int64_t since_ms = 0;
    std::int64_t until_ms = 0;   // when it ends by itself; 0: not known
    bool is_of_host = false;     // its whole host is out of service on purpose
    CoarseTime changed_at = {};  // as in InstanceView

    bool operator==(const Worst&) const = default;
};

struct ServiceSum {
    Level level = Level::well;
    std::size_t serving = 0;
    std::size_t all = 0;
    std::size_t expected = 0;       // the number in force
    Worst worst = {};               // unless the level is `well`
    bool has_fault = false;         // an instance is neither well, nor out on purpose, nor starting
    bool is_under_way = false;      // as in Line
    bool has_failed_start = false;  // as in Line
    std::int64_t until_ms = 0;      // when the first excuse ends; 0: there is none
    std::optional<Worst> drained = {};  // the first instance with a drain of its own
    std::string floor = {};  // follows the cause: that the floor holds, or that one would help

    bool operator==(const ServiceSum&) const = default;
};

// "drained by user ann on host1: new kernel"; without an author, only the reason.
std::string explain_with_author(const Drain& drain);

// For a service with instances: MissedServices judges the others. An instance that is off on purpose
// counts towards the expected number. The question has no tags.
ServiceSum sum_up(const catalog::ServiceView& service,
                  const verdict::Question& question,
                  const expectations::Expectation& expectation = {},
                  const gate::PlannedWork& planned = {},
                  Now now = {});

}  // namespace agent::overview
