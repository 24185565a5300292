#pragma once
// Decides whether another site is linked, stale or lost, and when to try its ports.
//
// Fed by:  SiteKeeper, with what the link says and with the outcome of probes.
// Read by: SiteKeeper, which writes the record when it changes.
// Thread:  agent. Pure: the time is an argument.
// Holds:   silence alone makes a site stale, never lost. That takes evidence: see PortEvidence.
//          A drain of the site ends at the time that it has told, also without a link.

#include "agent/cluster/sites/site.hpp"
#include "agent/discovery/remote/conversation.hpp"
#include "agent/discovery/remote/port_evidence.hpp"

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
    SiteWatch(sites::SiteRecord stored, std::string keeper, PortEvidence ports, TimePoint now);

    // `datacenter`: of this site. Another site cannot be asked for by that name.
    void look_at(Conversation& link, std::string_view datacenter, TimePoint now);
    void set_exports(std::string exports) { record_.exports = std::move(exports); }
    void set_why(std::string why) { why_ = std::move(why); }  // it is not current
    // `now_ms`: since 1970.
    const sites::SiteRecord& decide(TimePoint now, std::int64_t now_ms);

    void note_news() { has_news_ = true; }  // Instances or rules may have changed.
    // Returns the ports to test now. If there are any, report_round() must follow.
    std::vector<SitePort> take_due_round(const catalog::RemoteTree::Services& remote,
                                         const sites::Sites& sites,
                                         TimePoint now);
    void report_round(const std::vector<SitePort>& tested);
    [[nodiscard]] AcceptedPorts accepted() const { return ports_.accepted(); }

private:
    void decide_state(TimePoint now, std::int64_t now_ms);

    sites::SiteRecord record_;
    PortEvidence ports_;
    std::string why_;
    std::optional<TimePoint> drain_end_;  // as last told
    std::optional<TimePoint> current_at_;
    TimePoint steady_at_;
    std::optional<TimePoint> round_at_;
    TimePoint next_count_;           // of the instances that are left out
    unsigned failed_rounds_ = 0;     // in a row
    unsigned fruitless_rounds_ = 0;  // in a row, in which no port has accepted
    bool is_testing_ = false;
    bool has_news_ = true;
};

}  // namespace agent::remote
