#pragma once
// Decides where connections to a service's virtual address go.
//
// Fed by:  Redirector.
// Thread:  any; a pure function.
// Holds:   the targets are the instances that DNS answers with. If a program can use none of those,
//          it gets those of other zones, but never one that stands by. It cannot use an instance
//          without an IPv4 address, nor from a container one on loopback. Unreachable instances are
//          left out unless no other is left.

#include "agent/discovery/catalog/selection.hpp"
#include "agent/discovery/connections/slots.hpp"
#include "agent/discovery/connections/unreachable.hpp"

namespace agent::connections {

struct TargetRules {
    catalog::Question question;
    net::Ipv4Range range;  // an instance in it is left out: the kernel redirects only once
    Unreachable unreachable = {};
};

Redirection
choose_targets(net::Ipv4 address, const catalog::ServiceView& service, const TargetRules& rules);

}  // namespace agent::connections
