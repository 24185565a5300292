#pragma once
// Decides whether another site is linked, stale or lost, and when to try its ports.
//
// Fed by:  SiteKeeper, with what the link says and with the outcome of probes.
// Read by: SiteKeeper, which writes the record when it changes.
// Thread:  agent. Pure: the time is an argument.
// Holds:   silence alone makes a site stale, never lost. A site whose ports have never accepted a
//          connection cannot be told dead from alive, so it is never lost either.

#include "agent/cluster/sites/site.hpp"
#include "agent/discovery/remote/conversation.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace agent::remote {

inline constexpr std::chrono::seconds stale_after{5};
inline constexpr std::chrono::seconds steady_after{30};

class SiteWatch {
public:
    // Goes on from the record of an earlier keeper.
    SiteWatch(sites::SiteRecord stored, std::string keeper, TimePoint now);

    void look_at(Conversation& link, TimePoint now);
    void set_why(std::string why) { why_ = std::move(why); }  // it is not current
    // `now_ms`: since 1970.
    const sites::SiteRecord& decide(TimePoint now, std::int64_t now_ms);

    // Returns true once for each round of probes. Report its outcome, if there was a port to try.
    bool take_due_round(TimePoint now);
    void report_round(bool has_accepted);

private:
    sites::SiteRecord record_;
    std::string why_;
    std::optional<TimePoint> current_at_;
    TimePoint steady_at_;
    TimePoint next_round_;
    TimePoint next_count_;        // of the instances that are left out
    unsigned failed_rounds_ = 0;  // in a row
};

}  // namespace agent::remote
