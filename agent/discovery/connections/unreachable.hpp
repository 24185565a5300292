#pragma once
// A publication: the addresses and ports that this host leaves out, because it cannot connect to them.
//
// Fed by:  SilenceWatch, whenever the set changes.
// Read by: Redirector and OutageWatch, through main::Parts.
// Thread:  any: a published value never changes.
// Holds:   it may name all instances of a service. Its readers never leave out the last one.

#include <boost/asio/ip/tcp.hpp>

#include <set>
#include <string>

namespace agent::connections {

struct Unreachable {
    // All of them, not only the new ones. An IPv4 address is never in IPv6 form.
    std::set<boost::asio::ip::tcp::endpoint> endpoints;
    // The services with an instance that has entered or left the set since the last publication.
    std::set<std::string> changed_services;
    std::set<boost::asio::ip::tcp::endpoint> refusing =
        {};                               // of `endpoints`; the others are silent
    std::set<std::string> services = {};  // all that have one of `endpoints`
};

inline constexpr const char* refuses_here = "it refuses connections from this host";
inline constexpr const char* is_silent_here = "it does not answer connections from this host";

}  // namespace agent::connections
