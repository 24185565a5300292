#pragma once
// Whether the plain name of a service leads to other sites, to which, and why.
//
// Fed by:  the catalog's whole views.
// Read by: the overview, the journal, /v1/roster/sites.
// Thread:  any; pure functions.
// Holds:   it decides as select() does, but visits no instance of another site, and only as many
//          healthy ones of this site as the rule asks for.

#include "agent/discovery/catalog/views.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::failover {

enum class Cause : std::uint8_t {
    too_few,    // instances are healthy here
    drained,    // this site is
    preferred,  // the rule puts the other sites first
    returning,  // they are no longer needed, and stay for the time of fail-back
    dead,       // as too_few, but the other sites accept no connections either
};
constexpr std::array<std::string_view, 5> words(Cause /*type*/) {
    return {"too_few", "drained", "preferred", "returning", "dead"};
}

struct Failover {
    std::vector<std::string> sites = {};  // the others in the answers, in their order
    Cause cause = Cause::too_few;
    std::size_t min = 1;           // of the rule
    std::size_t healthy_here = 0;  // at most `min`
    bool is_home_in = false;       // the answers have instances of this site as well
};

// Returns nothing if the answers have only this site. `service` may be null.
std::optional<Failover> find_failover(const catalog::ServiceView* service);

// Counts the instances of this site that are in service and not critical, but at most `max`.
std::size_t count_healthy(const catalog::ServiceView& service, std::size_t max);

// "west, north"
std::string name_sites(const Failover& failover);
// "no instance is healthy here"
std::string explain(const Failover& failover);

}  // namespace agent::failover
