#include "dns/forward/forward_rules.hpp"

#include "agent/base/config/host_dns.hpp"
#include "agent/base/net/endpoint.hpp"
#include "dns/wire/query.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <sstream>
#include <stdexcept>

namespace dns {

namespace {

using Kind = ForwardRules::Kind;

struct Special {
    std::string_view name;
    Kind kind;
};
// Special names (RFC 6761, 6762, 7686, 9462), and names that have a meaning only in the local
// network (RFC 8375, 6303).
constexpr std::array special_names{
    Special{"localhost", Kind::localhost},
    Special{"invalid", Kind::no_such_name},
    Special{"local", Kind::no_such_name},
    Special{"onion", Kind::no_such_name},
    Special{"resolver.arpa", Kind::no_data},
    Special{"internal", Kind::ask},
    Special{"home.arpa", Kind::ask},
    Special{"0.in-addr.arpa", Kind::ask},
    Special{"255.255.255.255.in-addr.arpa", Kind::ask},
};

// A prefix that ends at an octet (IPv6: nibble) boundary has one reverse name. Others have several.
void add_reverse_names(const IpPrefix& prefix, std::map<Labels, Kind, std::less<>>& special) {
    const std::size_t unit = prefix.address.is_v4() ? 8 : 4;
    const std::size_t units = (prefix.bits + unit - 1) / unit;
    const std::size_t open = units * unit - prefix.bits;
    for (unsigned i = 0; i < 1U << open; ++i) {
        auto address = prefix.address;
        const std::size_t octet = (units * unit - 1) / 8;
        const bool is_high = !prefix.address.is_v4() && units % 2 == 1;
        address.bytes[octet] =
            static_cast<std::uint8_t>(address.bytes[octet] | i << (is_high ? 4U : 0U));
        special.emplace(reverse_labels(address, units) + Labels("\4arpa\0", 6), Kind::ask);
    }
}

// Validating resolvers query top-level domains for these types. Queries for other types of a
// single-label name usually come from a user who omitted the domain.
bool is_root_zone_type(std::uint16_t type) {
    constexpr std::uint16_t ds = 43;
    constexpr std::uint16_t dnskey = 48;
    return type == rr::ns || type == rr::soa || type == ds || type == dnskey;
}

Labels name_of(const std::string& text, const char* key) {
    auto name = parse_name(text);
    if (!name)
        throw std::runtime_error(std::string(key) + ": \"" + text + "\" is not a valid name");
    return fold(*name);
}

// Returns the longest suffix of `name` in `map`, or end().
template <class Map>
auto find_longest(const Map& map, const QueryName& name) {
    for (std::size_t i = 0; i < name.labels; ++i) {
        const auto found = map.find(text(name.whole().subspan(name.label_at[i])));
        if (found != map.end()) return found;
    }
    return map.find(text(name.whole().last(1)));
}

// RFC 4007 §11.2: a link-local address needs its interface ("%eth0"), and no other address has one.
std::optional<ServerAddress> parse_host(std::string_view text) {
    const auto percent = text.find('%');
    const auto address = parse_ip(text.substr(0, percent));
    if (!address) return std::nullopt;
    if (percent == std::string_view::npos) return ServerAddress{*address};
    static const auto link_local = *parse_prefix("fe80::/10");
    const auto link = text.substr(percent + 1);
    if (link.empty() || !contains(link_local, *address)) return std::nullopt;
    return ServerAddress{*address, 53, std::string(link)};
}

}  // namespace

std::optional<ServerAddress> parse_server(std::string_view text) {
    if (auto server = parse_host(text)) return server;
    const auto host_port = agent::net::parse_host_port(text);
    if (!host_port || host_port->port == 0) return std::nullopt;
    auto server = parse_host(host_port->host);
    if (server) server->port = host_port->port;
    return server;
}

std::string host_of(const ServerAddress& server) {
    return format_ip(server.address) + (server.link.empty() ? "" : "%" + server.link);
}

std::string format(const ServerAddress& server) {
    return agent::net::format(agent::net::HostPort{host_of(server), server.port});
}

std::vector<ServerAddress> parse_resolv_conf(std::string_view text) {
    std::vector<ServerAddress> servers;
    std::istringstream lines{std::string(text)};
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line);
        std::string key;
        std::string value;
        words >> key >> value;
        auto server = parse_host(value);
        if (key == "nameserver" && server) servers.push_back(std::move(*server));
    }
    return servers;
}

ForwardRules::ForwardRules(const agent::config::DnsForwardConfig& config,
                           const std::vector<ServerAddress>& system,
                           const std::function<bool(const ServerAddress&)>& is_own) {
    for (const auto& text : agent::config::private_networks)
        private_.push_back(*parse_prefix(text));
    // Mail blocklists answer with loopback addresses, so these can be allowed.
    std::copy_if(
        private_.begin(), private_.end(), std::back_inserter(hidden_), [&](const auto& prefix) {
            return !config.rebind_localhost_ok || !prefix.address.is_loopback();
        });
    for (const auto* more : {"0.0.0.0/8", "::/128", "::ffff:0:0/96"}) {
        hidden_.push_back(*parse_prefix(more));
    }
    // RFC 6052 §2.1: NAT64 addresses contain an IPv4 address.
    for (std::size_t i = 0, count = hidden_.size(); i < count; ++i) {
        const auto& [v4, bits] = hidden_[i];
        if (!v4.is_v4()) continue;
        auto beyond = *parse_prefix("64:ff9b::/96");
        std::copy_n(v4.bytes.begin(), 4, beyond.address.bytes.begin() + 12);
        beyond.bits += bits;
        hidden_.push_back(beyond);
    }
    for (const auto& [name, kind] : special_names) special_.emplace(*parse_name(name), kind);
    for (const auto& prefix : private_) add_reverse_names(prefix, special_);
    const auto parse = [&](const std::vector<std::string>& texts) {
        std::vector<ServerAddress> servers;
        for (const auto& text : texts) {
            const auto server = parse_server(text);
            if (!server)
                throw std::runtime_error("dns.forward: \"" + text + "\" is not a server address");
            if (is_own(*server)) {
                throw std::runtime_error("dns.forward: " + text +
                                         " is this agent; set other servers");
            }
            servers.push_back(*server);
        }
        return servers;
    };
    auto servers = parse(config.servers);
    if (servers.empty()) {
        servers = system;
        std::erase_if(servers, is_own);
        if (servers.empty() && config.domains.empty()) {
            throw std::runtime_error(
                "dns.forward: no upstream server in /etc/resolv.conf; set dns.forward.servers");
        }
    }
    const bool has_all = std::ranges::count(config.rebind_allow, agent::config::all_domains) > 0;
    if (!servers.empty()) add_route(Labels(1, '\0'), servers, has_all);
    for (const auto& domain : config.domains) {
        add_route(name_of(domain.name, "dns.forward.domain"), parse(domain.servers), true);
    }
    for (const auto& text : config.rebind_allow) {
        rebind_allow_.emplace(name_of(text, "dns.forward.rebind_allow"), true);
    }
}

std::size_t ForwardRules::number_of(const ServerAddress& server) {
    const auto found = std::find(servers_.begin(), servers_.end(), server);
    if (found != servers_.end()) return static_cast<std::size_t>(found - servers_.begin());
    servers_.push_back(server);
    return servers_.size() - 1;
}

void ForwardRules::add_route(const Labels& suffix,
                             const std::vector<ServerAddress>& servers,
                             bool named) {
    auto& route = routes_[suffix];
    route.named = named;
    route.is_private = true;
    for (const auto& server : servers) {
        const auto number = number_of(server);
        if (std::find(route.servers.begin(), route.servers.end(), number) == route.servers.end()) {
            route.servers.push_back(number);
        }
        route.is_private &= is_private(server.address);
    }
}

bool ForwardRules::is_private(const IpAddress& address) const {
    return contains(private_, address);
}

const ForwardRoute* ForwardRules::route_of(const QueryName& name) const {
    const auto found = find_longest(routes_, name);
    return found == routes_.end() ? nullptr : &found->second;
}

ForwardRules::Decision ForwardRules::decide(const QueryName& name, std::uint16_t type) const {
    const auto special = find_longest(special_, name);
    const bool is_special = special != special_.end();
    const std::size_t root_at = name.bytes - 1U;
    const std::size_t special_at = is_special ? name.bytes - special->first.size() : root_at;
    // The SOA in the answer must belong to a zone above the name.
    const Decision no_such_name{
        Kind::no_such_name, nullptr, special_at == 0 ? root_at : special_at};
    if (is_special && special->second == Kind::localhost) {
        return {Kind::localhost, nullptr, special_at};
    }
    const auto* route = route_of(name);
    if (route != nullptr && route->named) return {Kind::ask, route};
    const bool is_single = name.labels == 1 && !is_root_zone_type(type);
    if (is_special && special->second == Kind::no_such_name) return no_such_name;
    if (is_special && special->second == Kind::no_data) return {Kind::no_data, nullptr, special_at};
    if (route == nullptr) return {Kind::refuse};
    const bool is_local = is_single || is_special;
    if (is_local && !route->is_private) return no_such_name;
    return {Kind::ask, route};
}

// The server's own address does not matter here: most resolvers have private addresses but return
// answers from the Internet.
const std::vector<IpPrefix>* ForwardRules::hidden(const QueryName& name,
                                                  const ForwardRoute& route) const {
    const bool is_local = name.labels == 1 || find_longest(special_, name) != special_.end();
    const bool is_exempt =
        route.named || is_local || find_longest(rebind_allow_, name) != rebind_allow_.end();
    return is_exempt ? nullptr : &hidden_;
}

}  // namespace dns
