#include "agent/discovery/gate/restart_order.hpp"

#include "agent/discovery/gate/rule.hpp"

#include <algorithm>
#include <set>

namespace agent::gate {

bool has_come_back(const catalog::ServiceView* service,
                   const std::string& instance,
                   SteadyTime now) {
    if (service == nullptr) return false;
    return std::ranges::any_of(service->instances, [&](const catalog::InstanceView& one) {
        return one.counts_as_capacity() && age_at(one.changed_at, now) >= restart_proves_in &&
               instance_name(one.record.id(), one.record.node()) == instance;
    });
}

std::vector<std::string> find_earlier_restarts(const Restart& restart,
                                               const AllPermits& held,
                                               const catalog::ServiceView* service,
                                               std::int64_t now_ms,
                                               SteadyTime now) {
    std::set<std::string> earlier;
    for (const auto& instance : restart.earlier)
        if (!has_come_back(service, instance, now)) earlier.insert(instance);
    for (const auto& host : held) {
        for (const auto& permit : host->permits) {
            if (permit.work != Work::restart || permit.why != restart.change ||
                !permit.is_valid(now_ms))
                continue;
            for (const auto& one : permit.instances)
                if (one.served && fold_case(one.service) == fold_case(restart.service))
                    earlier.insert(instance_name(one.id, host->host));
        }
    }
    earlier.erase(restart.instance);
    std::vector<std::string> first(earlier.begin(), earlier.end());
    first.resize(std::min(first.size(), earlier_restarts_max));
    return first;
}

}  // namespace agent::gate
