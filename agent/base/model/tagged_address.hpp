#pragma once
// What the tagged addresses of a service or a node mean.
//
// Read by: addresses; named_ports; dns.
// Thread:  any; pure functions.
// Holds:   only the tags of networks must have an address. The others may have any text, as in
//          Consul: Kratos stores URLs there.

#include "agent/base/net/written_host.hpp"

#include <string_view>

namespace agent {

inline bool is_network_tag(std::string_view tag) {
    if (tag.ends_with("_ipv4") || tag.ends_with("_ipv6")) tag.remove_suffix(5);
    return tag == "lan" || tag == "wan";
}

// Returns the part of a URL that has its host and port. Other text is returned whole.
inline std::string_view without_url_parts(std::string_view text) {
    const auto scheme = text.find("://");
    if (scheme == std::string_view::npos) return text;
    auto host = text.substr(scheme + 3);
    host = host.substr(0, host.find_first_of("/?#"));
    host.remove_prefix(host.rfind('@') + 1);
    return host.empty() ? text : host;
}

inline net::WrittenHost read_tagged_host(std::string_view text) {
    return net::read_host(without_url_parts(text));
}

}  // namespace agent
