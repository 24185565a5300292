#include "agent/discovery/checks/closed_ports.hpp"

#include <algorithm>
#include <utility>

namespace agent::checks {

ClosedPorts::Changes ClosedPorts::review(const registry::LocalServices& services,
                                         const std::string& node_address,
                                         const HostNetwork& network,
                                         Moment at) {
    Changes changes;
    std::erase_if(absences_, [&](const auto& one) { return !services.contains(one.first); });
    due_ = Time::max();
    for (const auto& [id, service] : services)
        review_one(service, find_socket(service.definition, node_address, network), at, changes);
    is_first_ = false;
    return changes;
}

ClosedPorts::Changes ClosedPorts::review(std::set<std::string> ids,
                                         const registry::LocalServices& services,
                                         const std::string& node_address,
                                         const HostNetwork& network,
                                         Moment at) {
    if (at.now >= due_) {
        for (const auto& [id, absence] : absences_) ids.insert(id);
        due_ = Time::max();
    }
    Changes changes;
    for (const auto& id : ids) {
        if (const auto service = services.get(id))
            review_one(
                *service, find_socket(service->definition, node_address, network), at, changes);
        else
            absences_.erase(id);
    }
    return changes;
}

void ClosedPorts::review_one(const registry::LocalService& service,
                             Socket found,
                             Moment at,
                             Changes& changes) {
    const auto& id = service.definition.id;
    const auto& known = service.seen_port;
    const bool is_missed = found == Socket::none || (known.was_open && found == Socket::other);
    registry::SeenPort seen{.was_open = found == Socket::tcp};
    if (is_missed && (known.was_open || service.definition.ephemeral)) {
        auto& absence = absences_.try_emplace(id, Absence{at, at.now}).first->second;
        seen = judge(service, absence, at.now);
    } else {
        absences_.erase(id);
    }
    if (seen != known) changes.emplace(id, seen);
}

registry::SeenPort
ClosedPorts::judge(const registry::LocalService& service, Absence& absence, Time now) {
    auto seen = service.seen_port;
    const auto began = absence.began.now;
    if (seen.was_open && seen.closed_ms == 0 &&
        (is_first_ || has_come(began + confirmed_after, now))) {
        seen.closed_ms = absence.began.now_ms;
        seen.has_just_closed = !is_first_;
    }
    if (seen.has_just_closed && has_come(began + reload_lasts_max, now))
        seen.has_just_closed = false;

    if (std::exchange(absence.renewed_ms, seen.renewed_ms) != seen.renewed_ms)
        absence.counted_from = now;
    const bool is_starting = !seen.was_open || seen.renewed_ms != 0;
    const std::chrono::seconds patience = is_starting ? first_listener_within : expires_after;
    seen.has_expired = service.definition.ephemeral &&
                       (seen.has_expired || has_come(absence.counted_from + patience, now));
    return seen;
}

// If not, a review is due then.
bool ClosedPorts::has_come(Time deadline, Time now) {
    if (now < deadline) due_ = std::min(due_, deadline);
    return now >= deadline;
}

}  // namespace agent::checks
