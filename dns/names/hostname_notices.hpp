#pragma once
// Tells `roster status` of the services that programs may not find, because an address is a hostname.
//
// Fed by:  ServiceNames, with the sums of each changed service.
// Thread:  agent.
// Holds:   a service is in one notice at most. A notice does not depend on health, and changes only
//          with its first services. Names in our own domain are followed here, so they do not count.
//          Only the master lists them, or each host would have a line. Its settings stand for all.

#include "coord/base/fault.hpp"

#include <cstdint>
#include <set>
#include <string>

namespace dns {

class HostnameNotices {
public:
    // Of a service's instances.
    struct Counts {
        std::int32_t addresses = 0;    // with an IP address
        std::int32_t full_names = 0;   // with a hostname that has a dot
        std::int32_t short_names = 0;  // with any other hostname
    };

    // `forwards`: this agent adds the addresses of a hostname to its answers.
    explicit HostnameNotices(bool forwards) : forwards_(forwards) {}

    void update(const std::string& service, const Counts& counts);

private:
    struct Notice {
        const char* why;
        coord::Fault fault;
        std::set<std::string> services = {};

        void list(const std::string& service, bool is_listed);
    };

    bool forwards_;
    Notice short_{
        "resolvers add no search domain to an address that is a short hostname; register a "
        "full name or an IP address",
        {"dns", "dns_hostname_short", coord::Severity::notice, coord::FaultScope::tree}};
    Notice hidden_{
        "an instance whose address is a hostname gets no clients while another has an IP "
        "address; register all with IP addresses",
        {"dns", "dns_hostname_hidden", coord::Severity::notice, coord::FaultScope::tree}};
    Notice bare_{
        "an address is a hostname, which programs behind dnsmasq do not find; set "
        "dns.forward.enabled on their hosts, or register an IP address",
        {"dns", "dns_hostname_not_followed", coord::Severity::notice, coord::FaultScope::tree}};
};

}  // namespace dns
