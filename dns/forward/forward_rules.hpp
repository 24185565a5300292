#pragma once
// Decides which upstream servers resolve a name.
//
// Fed by:  the configuration, once; /etc/resolv.conf if no servers are configured.
// Read by: PendingQueries, for each query.
// Thread:  any; immutable once built.
// Holds:   local names (single labels, private reverse zones, .internal) are sent only to servers
//          that are configured for them or have a private address. localhost is never forwarded
//          (RFC 6761).
// Fails:   the constructor throws std::runtime_error with one line if there is no valid server.

#include "agent/base/config/settings/dns.hpp"
#include "dns/wire/ip_address.hpp"
#include "dns/wire/name.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dns {

struct ServerAddress {
    IpAddress address;
    std::uint16_t port = 53;
    std::string link = {};  // the interface of a link-local address: "eth0"

    auto operator<=>(const ServerAddress&) const = default;
};

// "10.0.0.2", "10.0.0.2:5353", "fd00::2", "[fd00::2]:5353", "fe80::1%eth0"
std::optional<ServerAddress> parse_server(std::string_view text);
std::string format(const ServerAddress& server);
std::string host_of(const ServerAddress& server);  // without the port
// Returns the name servers in the text of a resolv.conf.
std::vector<ServerAddress> parse_resolv_conf(std::string_view text);

struct ForwardRoute {
    std::vector<std::size_t> servers;  // indices in ForwardRules::servers()
    bool named = false;                // configured for this domain
    bool is_private = false;           // all servers have private addresses
};

class ForwardRules {
public:
    // `system` has the system's servers, which are used if none are configured. `is_own` recognises
    // this agent, which is an error among the configured servers and ignored among the system's.
    ForwardRules(const agent::config::DnsForwardConfig& config,
                 const std::vector<ServerAddress>& system,
                 const std::function<bool(const ServerAddress&)>& is_own);

    enum class Kind { ask, localhost, no_such_name, no_data, refuse };
    struct Decision {
        Kind kind = Kind::refuse;
        const ForwardRoute* route = nullptr;  // for `ask`
        // For `no_such_name` and `no_data`: the zone whose SOA is in the answer, as an offset in
        // the name.
        std::size_t zone_at = 0;
    };
    [[nodiscard]] Decision decide(const QueryName& name, std::uint16_t type) const;

    // Returns the addresses that an answer for this name must not contain; null: there are none.
    [[nodiscard]] const std::vector<IpPrefix>* hidden(const QueryName& name,
                                                      const ForwardRoute& route) const;

    [[nodiscard]] const std::vector<ServerAddress>& servers() const { return servers_; }

private:
    std::size_t number_of(const ServerAddress& server);
    void add_route(const Labels& suffix, const std::vector<ServerAddress>& servers, bool named);
    [[nodiscard]] const ForwardRoute* route_of(const QueryName& name) const;
    [[nodiscard]] bool is_private(const IpAddress& address) const;

    std::vector<ServerAddress> servers_;
    std::map<Labels, ForwardRoute, std::less<>> routes_;  // by lower-case suffix
    std::map<Labels, Kind, std::less<>> special_;  // `ask`: forwarded to private servers only
    std::map<Labels, bool, std::less<>> rebind_allow_;
    std::vector<IpPrefix> private_;
    std::vector<IpPrefix> hidden_;
};

}  // namespace dns
