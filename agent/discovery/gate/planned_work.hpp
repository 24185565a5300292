#pragma once
// The gate's publication: what is out on purpose, by whom, why and until when.
//
// Fed by:  Gate, with the permits of all hosts; with follow = "asked", only those of its own.
// Read by: any part that has publish(const PlannedWork&).
// Thread:  any; it never changes.
// Holds:   a repair is no planned work, and neither is an instance that was out before the work
//          began.

#include "agent/discovery/gate/permit.hpp"

#include <cstdint>
#include <string_view>

namespace agent::gate {

// Whether the permit explains a fault. A drain causes none, and the catalog shows it.
bool is_planned(const Permit& permit, std::int64_t now_ms);

// The functions return null if there is no such permit. `now_ms` is by the core's clock.
struct PlannedWork {
    AllPermits hosts = {};

    // The permit under which this instance may be ill or gone. An empty id: any of the service.
    [[nodiscard]] const Permit* find_instance(std::string_view host,
                                              std::string_view service,
                                              std::string_view id,
                                              std::int64_t now_ms) const;
    // A permit under which an instance of this service, on any host, may be ill or gone.
    [[nodiscard]] const Permit* find_service(std::string_view service, std::int64_t now_ms) const;
    // The permit under which this host may be away.
    [[nodiscard]] const Permit* find_reboot(std::string_view host, std::int64_t now_ms) const;
    // All that this host holds, including repairs and permits beyond their deadline.
    [[nodiscard]] const HostPermits* find_host(std::string_view host) const;
};

}  // namespace agent::gate
