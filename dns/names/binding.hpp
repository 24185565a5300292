#pragma once
// Bindings: HTTPS and SVCB records (RFC 9460) with the endpoints of a service and their protocols.
//
//   <service>.service                          HTTPS
//   _<port>._https.<service>.service           HTTPS  for https://<service>.service…:<port>
//   _<scheme>.<service>.service,
//   _<port>._<scheme>.<service>.service        SVCB   for any other scheme
//
// Fed by:  ServiceRecords, with the selected instances.
// Read by: NameRecords.
// Thread:  any; pure functions.
// Holds:   if all instances have the same port and protocols, one record points to the service's
//          own name. Otherwise each instance has its own record. Parameters are sorted (RFC 9460
//          §2.2).

#include "dns/names/grammar.hpp"
#include "dns/names/selection.hpp"
#include "dns/names/target.hpp"
#include "dns/wire/ip_address.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace dns {

struct Binding {
    BindingSettings settings;
    std::uint16_t priority = 1;
    std::uint16_t port = 0;
    std::optional<Target> target = {};  // none: the service's own name
    std::vector<IpAddress> hints = {};
};

std::vector<Binding> bindings_of(const Selection& selection, const Grammar& grammar);
// Returns the rdata. `own` is the target if the binding has none.
std::vector<std::uint8_t> encode(const Binding& binding, const Labels& own);

}  // namespace dns
