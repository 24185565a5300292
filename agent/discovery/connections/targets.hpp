#pragma once
// Decides where connections to a service's virtual address go.
//
// Fed by:  Redirector.
// Thread:  any; a pure function.
// Holds:   the targets are the instances that DNS answers with. If a program can use none of those,
//          it gets those of other zones, but never one that stands by. It cannot use an instance
//          without an IPv4 address, nor from a container one on loopback. Unreachable instances are
//          left out unless no other is left. A named port leads only to the instances that have it.

#include "agent/discovery/connections/close_request.hpp"
#include "agent/discovery/connections/slots.hpp"
#include "agent/discovery/connections/unreachable.hpp"
#include "agent/discovery/verdict/selection.hpp"

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace agent::connections {

struct TargetRules {
    verdict::Question question;
    net::Ipv4Range range;  // an instance in it is left out: the kernel redirects only once
    Unreachable unreachable = {};
};

// `tag`: only instances with this tag; empty: all.
Redirection choose_targets(net::Ipv4 address,
                           const catalog::ServiceView& service,
                           const TargetRules& rules,
                           const std::string& tag = {});

inline constexpr std::size_t destinations_max = 100'000;  // of a service

// The share of an instance in the connections of this host's programs to a virtual name.
struct Destination {
    std::string name = {};  // "primary.db"; empty: this host has no virtual name for the service
    std::string node;
    std::string id;
    std::string address;
    double share = 0;  // of the new connections, from 0 to 1
    bool is_unreachable = false;
    std::string why = {};  // it is left out, or is used though it is unreachable
};
std::vector<Destination> explain_targets(const catalog::ServiceView& service,
                                         const TargetRules& rules,
                                         const std::string& tag);

// Remembers which instances have had a tag, to find those that have lost it to another.
class TagHolders {
public:
    // `through` is the address of the tag's name. Call it only if that has targets. An instance that
    // stops or is gone loses only a tag for one instance: others may still finish their requests.
    UnwantedPeers
    take_former(const catalog::ServiceView& service, const std::string& tag, net::Ipv4 through);

private:
    std::optional<std::set<host::Endpoint>> holders_;  // none: an earlier run may have used any
};

}  // namespace agent::connections
