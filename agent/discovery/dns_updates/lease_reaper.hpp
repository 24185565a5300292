#pragma once
// Tells the DeadlineKeeper of the instances and names from DNS UPDATE that have a lease, and removes
// their records when it finds that the lease has expired.
//
// Fed by:  Catalog and DynamicNames, with their publications.
// Thread:  agent.
// Holds:   a removal checks the znode's version, so it never undoes a renewal.

#include "agent/cluster/deadlines/deadline_keeper.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/dns_updates/names.hpp"
#include "coord/base/metrics.hpp"
#include "coord/client/client.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace agent::dns_updates {

class LeaseReaper {
public:
    static constexpr bool has_no_problems = true;

    LeaseReaper(coord::Client& client, deadlines::DeadlineKeeper& deadlines)
        : client_(client), deadlines_(deadlines) {}

    void publish(const catalog::Publication& publication);
    void publish(const DynamicPublication& publication);

    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const { return metrics_.read(); }

private:
    void note(const std::string& path, bool has_lease);
    coord::Task<bool> reap(std::string path, deadlines::Judge is_over);

    coord::Client& client_;
    deadlines::DeadlineKeeper& deadlines_;
    bool has_read_ = false;  // the catalog from the core
    std::size_t leases_ = 0;
    coord::MetricSet metrics_;
    coord::Gauge size_{metrics_,
                       "roster_dns_leases",
                       "Instances and names from DNS UPDATE that have records with a lease."};
    coord::Counter reaped_{metrics_,
                           "roster_dns_leases_over_total",
                           "Instances and names from which this agent removed expired records."};
};

}  // namespace agent::dns_updates
