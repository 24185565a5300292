#pragma once
// What `roster resolver setup` and the agent's forwarder both know about a connected host.
//
// Thread:  any; constants.

namespace agent::config {

// In dns.forward.rebind_allow: the servers are trusted with every name, as the host trusted them.
// It has the form of a domain, so that earlier releases accept the file.
inline constexpr const char* all_domains = "all";

// The host's earlier resolv.conf. It exists while the agent is the host's only name server.
inline constexpr const char* earlier_resolv_conf = "/etc/resolv.conf.before-roster";

}  // namespace agent::config
