#pragma once
// The state of a service: how many instances serve, and what is wrong with the worst one.
//
// Fed by:  the catalog's views.
// Read by: Picture.
// Thread:  any; a pure function.
// Holds:   an instance serves if it is in the answers. DNS answers and HTTP lists use the same
//          select().

#include "agent/discovery/catalog/selection.hpp"
#include "agent/discovery/catalog/views.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace agent::overview {

// From the best to the worst.
enum class Level : std::uint8_t {
    well,
    off,      // some instances are out of service on purpose, the others serve
    trouble,  // an instance warns, fails, or is held although its host is lost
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
    std::int64_t until_ms = 0;  // when it ends by itself; 0: not known
    bool is_of_host = false;    // its whole host is out of service on purpose

    bool operator==(const Worst&) const = default;
};

struct ServiceSum {
    Level level = Level::well;
    std::size_t serving = 0;
    std::size_t all = 0;
    Worst worst = {};  // unless the level is `well`

    bool operator==(const ServiceSum&) const = default;
};

// A service without instances is well: its last one was deregistered, or its host is absent. The
// host's own line reports that.
ServiceSum sum_up(const catalog::ServiceView& service, const catalog::Question& question);

}  // namespace agent::overview
