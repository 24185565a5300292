#include "agent/status/overview/host_sightings.hpp"

#include "agent/discovery/registry/retired_host.hpp"

#include <algorithm>
#include <utility>

namespace agent::overview {

void HostSightings::see(const NodeRecord& record) {
    auto& host = here_[record.name];
    host.id = record.id;
    host.address = record.address;
    host.version = record.version;
    host.is_server = !record.raft_id.empty();
    host.is_sidecar = record.is_sidecar;
    host.is_disposable = record.is_disposable;
    host.is_leaving = record.leaving;
    host.stays_up = record.stays_up;
    host.has_hook = !record.virtual_range.empty();
    if (record.leaving) {
        parting_.insert(record.name);
    } else {
        host.services.clear();
        parting_.erase(record.name);
    }
    gone_.erase(record.name);
    if (!record.raft_id.empty()) servers_[record.raft_id] = record.name;
}

void HostSightings::miss(const NodeRecord& record) {
    const auto& node = record.name;
    servers_.erase(record.raft_id);
    const auto found = here_.find(node);
    if (found == here_.end()) return;
    if (gone_.size() >= gone_max) gone_.clear();  // Then these count as lost, if they are.
    if (is_synced_) {
        gone_[node] = std::move(found->second);
        parting_.insert(node);
    }
    here_.erase(found);
}

// A host's services go together with its node, or after it has announced its end.
void HostSightings::note_services(const catalog::Publication& publication) {
    for (const auto& [before, after] : publication.services) {
        if (!before || before->name == servers_service) continue;
        for (const auto& change : catalog::changed_instances(before.get(), after.get())) {
            if (change.before == nullptr) continue;
            const auto node = parting_.find(change.before->record.node());
            if (node == parting_.end()) continue;
            const auto gone = gone_.find(*node);
            auto& services = gone == gone_.end() ? here_[*node].services : gone->second.services;
            const bool is_known =
                std::find(services.begin(), services.end(), before->name) != services.end();
            if (!is_known && services.size() < services_named_max) services.push_back(before->name);
        }
    }
    for (const auto& change : publication.nodes) {
        const auto& node = change.either().record.name;
        if (!here_.contains(node)) parting_.erase(node);
    }
}

bool HostSightings::apply(const catalog::Publication& publication) {
    const bool was_synced = is_synced_;
    for (const auto& [before, after] : publication.nodes) {
        const auto& record = (after ? after : before)->record;
        if (record.external) continue;
        const bool is_revoked = registry::is_revoked(record);
        if (after && !is_revoked)
            see(record);
        else
            miss(record);
        if (is_revoked) gone_[record.name].is_revoked = true;
    }
    if (!parting_.empty()) note_services(publication);
    is_synced_ = is_synced_ || publication.synced;
    return !publication.nodes.empty() || is_synced_ != was_synced;
}

}  // namespace agent::overview
