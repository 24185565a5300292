#include "agent/discovery/dns_updates/lease_reaper.hpp"

#include "agent/discovery/dns_updates/store.hpp"
#include "coord/base/log.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace agent::dns_updates {
namespace {

bool is_leased(const catalog::InstanceView* instance) {
    const auto origin = instance != nullptr ? instance->record.dns() : std::nullopt;
    return origin && origin->expires_ms != 0;
}

}  // namespace

void LeaseReaper::note(const std::string& path, bool has_lease) {
    if (has_lease && deadlines_.watch(path, std::bind_front(&LeaseReaper::reap, this))) ++leases_;
    if (!has_lease && deadlines_.forget(path)) --leases_;
    size_.set(leases_);
}

coord::Task<bool> LeaseReaper::reap(std::string path, deadlines::Judge is_over) {
    const auto has_expired = co_await expire_dynamic(client_, path, std::move(is_over));
    if (has_expired && *has_expired) {
        reaped_.add();
        coord::logger("agent.lease_reaper").info("lease expired path={}", path);
    }
    co_return has_expired.has_value();
}

void LeaseReaper::publish(const catalog::Publication& publication) {
    for (const auto& service : publication.services) {
        const auto path_of = [&](const catalog::InstanceView& instance) {
            return service_path(service.either().name).append("/").append(instance.record.znode());
        };
        auto changes = catalog::changed_instances(service.before.get(), service.after.get());
        for (const auto& change : changes)
            if (is_leased(change.before)) note(path_of(*change.before), false);
        // The first publication may repeat instances of a saved catalog, unseen by this part.
        if (!has_read_) changes = catalog::changed_instances(nullptr, service.after.get());
        for (const auto& change : changes)
            if (is_leased(change.after)) note(path_of(*change.after), true);
    }
    has_read_ = has_read_ || (publication.synced && publication.connected);
}

void LeaseReaper::publish(const DynamicPublication& publication) {
    const auto has_lease = [](const DynamicRecord& record) { return record.expires_ms != 0; };
    for (const auto& change : publication.changes)
        note(dynamic_path(change.either().name),
             change.after && std::ranges::any_of(change.after->records, has_lease));
}

}  // namespace agent::dns_updates
