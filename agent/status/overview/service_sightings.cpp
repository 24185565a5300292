#include "agent/status/overview/service_sightings.hpp"

#include "agent/base/model/deadline.hpp"
#include "agent/discovery/registry/retired_host.hpp"

#include <utility>

namespace agent::overview {
namespace {

// A host may replace an instance, and see the new one fail, before the catalog has that one. The
// failure of any other instance says nothing about this one.
bool is_failure_of(const expectations::Failure& failure,
                   const PackedRecord& record,
                   std::int64_t ended_ms) {
    const std::chrono::milliseconds age(ended_ms - failure.registered_ms);
    return failure.registered_ms == record.registered_ms() ||
           (failure.registered_ms > record.registered_ms() && age < std::chrono::minutes(1));
}

// Registered instances stand before those that the guard holds.
bool has_several(const catalog::ServiceView& service) {
    return service.instances.size() > 1 && !service.instances[1].is_held();
}

}  // namespace

void ServiceSightings::apply(const catalog::Publication& publication, Now now) {
    for (const auto& change : publication.nodes) {
        if (change.after)
            nodes_[change.after->record.name] = change.after;
        else
            nodes_.erase(change.before->record.name);
    }
    if (now.steady - pruned_at_ >= std::chrono::minutes(1)) {
        pruned_at_ = now.steady;
        const auto is_old = [now](const auto& one) {
            return now.steady - one.second.at.steady > ends_kept;
        };
        std::erase_if(ends_, is_old);
        std::erase_if(shrinkings_, is_old);
    }
    for (const auto& change : publication.services) {
        const auto& name = change.either().name;
        if (name == servers_service) continue;  // The core has its own section.
        if (is_living(change.after.get())) {
            note_living(change.after, now);
        } else if (auto last = living_.extract(name);
                   last && has_read_ && ends_.size() < ends_max) {
            auto& end = ends_[name] = {
                std::move(last.mapped()), now, static_cast<std::int64_t>(publication.index)};
            explain(end);
            // A deregistration of the last living instance does not undo the loss of the held ones.
            const auto& held = catalog::instances_of(change.after.get());
            if (held.empty() || !end.loss.empty()) continue;
            end.host = held.front().record.node();
            end.loss = "its host was lost";
        }
    }
    is_current_ = publication.synced && publication.connected;
    has_read_ = has_read_ || is_current_;
}

void ServiceSightings::apply(const coord::Change<expectations::HostFailures>& change) {
    if (!change.after) {
        failures_.erase(change.before->host);
        return;
    }
    const auto& host = change.after->host;
    failures_[host] = change.after;
    for (const auto& [service, failure] : change.after->services) {
        auto& all = living_.contains(service) ? shrinkings_ : ends_;
        const auto found = all.find(service);
        if (found == all.end() || !found->second.loss.empty()) continue;
        auto& end = found->second;
        for (const auto& instance : end.last->instances) {
            const auto& record = instance.record;
            if (record.node() != host || !is_failure_of(failure, record, end.at.day_ms)) continue;
            end.host = host;
            end.loss = failure.why;
        }
    }
}

void ServiceSightings::note_living(const std::shared_ptr<const catalog::ServiceView>& service,
                                   Now now) {
    const auto& name = service->name;
    const auto before = std::exchange(living_[name], service);
    if (before && has_read_) note_shrinking(*before, *service, now);
    // After all instances were gone, the one that was lost first may be the one that is back.
    const auto* lost = before ? nullptr : find_shrinking(name);
    const bool is_back = lost != nullptr && !service->instances.on_node(lost->host).empty();
    if (is_back || has_several(*service)) shrinkings_.erase(name);
    ends_.erase(name);
}

void ServiceSightings::note_shrinking(const catalog::ServiceView& before,
                                      const catalog::ServiceView& after,
                                      Now now) {
    if (has_several(after) || !has_several(before) || shrinkings_.size() >= ends_max) return;
    auto others = before.instances.to_vector();
    const auto& left = after.instances.front().record;
    std::erase_if(others, [&](const auto& one) {
        return one.record.node() == left.node() && one.record.id() == left.id();
    });
    const auto gone = std::make_shared<catalog::ServiceView>(
        catalog::ServiceView{before.name, before.index, std::move(others)});
    explain(shrinkings_[after.name] = {gone, now});
}

const ServiceEnd* ServiceSightings::find_shrinking(const std::string& service) const {
    const auto found = shrinkings_.find(service);
    return found == shrinkings_.end() ? nullptr : &found->second;
}

// Of instances that went together, one that was lost decides.
void ServiceSightings::explain(ServiceEnd& end) const {
    for (const auto& instance : end.last->instances) {
        if (instance.is_held() || !end.loss.empty()) return;
        end.host = instance.record.external() ? std::string_view() : instance.record.node();
        end.loss = find_loss(instance, end.at.day_ms);
    }
}

// Empty if nothing says that the instance was not deregistered.
std::string ServiceSightings::find_loss(const catalog::InstanceView& gone,
                                        std::int64_t now_ms) const {
    const auto& record = gone.record;
    if (const auto dns = record.dns()) {
        const auto latest_ms = now_ms + until_error_max.count() + 1000;
        const bool has_expired = dns->expires_ms != 0 && dns->expires_ms <= latest_ms;
        return has_expired ? "its lease in DNS was not renewed" : "";
    }
    if (record.external()) return {};
    const auto* failure = find_failure(record.node(), std::string(record.service()));
    if (failure != nullptr && is_failure_of(*failure, record, now_ms)) return failure->why;
    const auto found = nodes_.find(record.node());
    const auto* node = found == nodes_.end() ? nullptr : found->second.get();
    if (node != nullptr && registry::is_revoked(node->record)) return "its host was revoked";
    const auto* before = gone.node ? gone.node.get() : node;
    if ((before != nullptr && before->record.leaving) || (node != nullptr && node->record.leaving))
        return "its host's agent was stopped";
    const bool has_session = node != nullptr && node->create_index == before->create_index;
    return has_session ? "" : "its host was lost";
}

const expectations::Failure* ServiceSightings::find_failure(std::string_view host,
                                                            const std::string& service) const {
    const auto reported = failures_.find(host);
    if (reported == failures_.end()) return nullptr;
    const auto found = reported->second->services.find(service);
    return found == reported->second->services.end() ? nullptr : &found->second;
}

std::optional<ServiceEnd>
ServiceSightings::find_end(const std::string& service,
                           const expectations::StoredExpectation* stored) const {
    const auto end = ends_.find(service);
    if (end == ends_.end()) return std::nullopt;
    const bool is_known = stored != nullptr && stored->expectation.ended_ms != 0 &&
                          stored->written_at > end->second.index;
    return is_known ? std::nullopt : std::optional(end->second);
}

ServiceEnd ServiceSightings::infer_end(const expectations::StoredExpectation& stored,
                                       Now now) const {
    const auto& host = stored.expectation.host;
    ServiceEnd end{.at = now, .host = host};
    if (const auto* failure = find_failure(host, stored.service)) end.loss = failure->why;
    if (host.empty() || !end.loss.empty()) return end;
    const auto node = nodes_.find(host);
    if (node == nodes_.end())
        end.loss = "its host is absent";
    else if (static_cast<std::int64_t>(node->second->create_index) > stored.written_at)
        end.loss = "its host came back without it";
    return end;
}

}  // namespace agent::overview
