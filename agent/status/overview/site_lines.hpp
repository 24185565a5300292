#pragma once
// The lines of the overview about sites, and about the services that run in another one.
//
// Fed by:  Picture, with the catalog's publications of all sites.
// Read by: Picture.
// Thread:  the reader's. No clock.
// Holds:   these lines have no host, because they are facts of the tree. Every reader sees that a
//          site is silent. Services take only a part of each list, so that they hide no site.

#include "agent/base/model/ages.hpp"
#include "agent/cluster/sites/site.hpp"
#include "agent/discovery/failover/failover.hpp"
#include "agent/status/overview/overview.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace agent::overview {

class SiteLines {
public:
    // Returns the line of a service with its numbers here; nothing if the reader cannot see it.
    // `is_under_way` is set if planned work has removed instances.
    using FindService = std::function<std::optional<Line>(const std::string&)>;

    void apply(const catalog::Publication& publication, Now now);

    // Whether these lines tell if clients get answers for a service that this site lacks.
    [[nodiscard]] bool judges(std::string_view service) const;
    // A service that another site stands in for is not down. Call it before excuses are applied.
    void lower_levels(Overview& of) const;
    // In a drained site, a service whose clients have left is off on purpose, whatever is wrong with it.
    void excuse_drained(Overview& of) const;
    // Call these when the lines of the services are complete.
    void add_exclusive(const FindService& find, Now now, Overview& to) const;
    [[nodiscard]] bool has_exclusive_rule() const;
    void add_unanswered(const FindService& find, Overview& to) const;
    void add_failovers(const FindService& find, std::size_t lines_max, Overview& to) const;
    // `sees_all_services`: the reasons may name services.
    void add_sites(bool sees_all_services, Overview& to) const;

private:
    void note_moves(Now now, bool is_news);
    [[nodiscard]] bool is_stood_in_for(const Line& line) const;
    // `line`: that of the service.
    void add_outage(const sites::ActiveSite& active, Line line, Now now, Overview& to) const;
    void add_outsiders(const sites::ActiveSite& active, const Line& line, Overview& to) const;
    void add_missing_rules(const FindService& find, Overview& to) const;
    void add_rules(bool sees_all_services, Overview& to) const;

    std::shared_ptr<const sites::Sites> sites_;
    failover::Failovers failovers_;
    Ages moves_;                    // by ActiveSite::at_ms
    bool has_all_services_ = true;  // false: the agent follows only a part
};

}  // namespace agent::overview
