#include "agent/discovery/gate/planned_work.hpp"

#include <algorithm>

namespace agent::gate {
namespace {

// Whether the permit lists such an instance. An empty id stands for any.
bool lists_instance(const Permit& permit,
                    std::string_view service,
                    std::string_view id,
                    bool served) {
    return std::any_of(permit.instances.begin(), permit.instances.end(), [&](const auto& one) {
        return one.served == served && (id.empty() || one.id == id) &&
               fold_case(one.service) == fold_case(service);
    });
}

}  // namespace

bool is_planned(const Permit& permit, std::int64_t now_ms) {
    return permit.work != Work::repair && permit.work != Work::drain && permit.is_valid(now_ms);
}

const Permit* PlannedWork::find_instance(std::string_view host,
                                         std::string_view service,
                                         std::string_view id,
                                         std::int64_t now_ms) const {
    const auto* held = find_host(host);
    if (held == nullptr) return nullptr;
    for (const auto& permit : held->permits) {
        if (!is_planned(permit, now_ms)) continue;
        // An instance may come back with another id.
        if (lists_instance(permit, service, id, true) ||
            (permit.is_whole_host && !lists_instance(permit, service, id, false)))
            return &permit;
    }
    return nullptr;
}

const Permit* PlannedWork::find_service(std::string_view service, std::int64_t now_ms) const {
    for (const auto& held : hosts)
        for (const auto& permit : held->permits)
            if (is_planned(permit, now_ms) && lists_instance(permit, service, "", true))
                return &permit;
    return nullptr;
}

const Permit* PlannedWork::find_reboot(std::string_view host, std::int64_t now_ms) const {
    const auto* held = find_host(host);
    if (held == nullptr) return nullptr;
    for (const auto& permit : held->permits)
        if (permit.reboots && is_planned(permit, now_ms)) return &permit;
    return nullptr;
}

const HostPermits* PlannedWork::find_host(std::string_view host) const {
    const auto found = std::partition_point(
        hosts.begin(), hosts.end(), [host](const auto& held) { return held->host < host; });
    return found != hosts.end() && (*found)->host == host ? found->get() : nullptr;
}

}  // namespace agent::gate
