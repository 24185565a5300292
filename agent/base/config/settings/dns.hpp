#pragma once
// [dns] of roster.toml, and the tables below it.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace agent::config {

// Loopback, private, shared, link-local and unique local addresses.
inline const std::vector<std::string> private_networks{"127.0.0.0/8",
                                                       "10.0.0.0/8",
                                                       "172.16.0.0/12",
                                                       "192.168.0.0/16",
                                                       "100.64.0.0/10",
                                                       "169.254.0.0/16",
                                                       "::1/128",
                                                       "fc00::/7",
                                                       "fe80::/10"};

// [[dns.record]]: static records of a name below the domain.
struct DnsRecordConfig {
    std::string name;
    std::vector<std::string> addresses = {};
    std::string cname =
        {};  // excludes the others; relative to the domain unless it ends with a dot
    std::vector<std::string> texts = {};
    std::optional<std::chrono::seconds> ttl = {};  // default: dns.ttl
};

// Must not be logged, so there is no function that formats it.
struct Secret {
    std::string octets;
};

// [[dns.key]]: a shared secret that signs messages (TSIG).
struct DnsKeyConfig {
    std::string name;
    std::string algorithm = "hmac-sha256";
    Secret secret;
    std::size_t mac_bits_min = 0;  // of truncated signatures; 0: refuse them
};

// [[dns.forward.domain]]: the servers for names below `name`.
struct DnsForwardDomainConfig {
    std::string name;
    std::vector<std::string> servers;  // "10.0.0.2", "[fd00::2]:5353"
};

// [dns.forward]: where to forward queries for other names.
struct DnsForwardConfig {
    bool enabled = false;                   // default: true if there are servers
    std::vector<std::string> servers = {};  // default: those of /etc/resolv.conf
    std::vector<DnsForwardDomainConfig> domains = {};
    std::vector<std::string> allow = private_networks;  // clients; this host is always allowed
    std::size_t queries_max_per_client = 100;           // in flight; this host has no limit
    std::size_t cache_bytes_max = std::size_t{16} << 20U;
    std::size_t cache_entries_max = 50'000;
    std::chrono::seconds ttl_max{86'400};
    std::chrono::seconds negative_ttl_max{900};
    std::chrono::seconds serve_stale{86'400};  // expired answers, while no server answers; 0: never
    std::chrono::milliseconds timeout{800};    // of each try
    std::size_t tries = 2;                     // per server
    bool prefetch = true;
    std::vector<std::string> rebind_allow = {};  // domains that may have private addresses
    bool rebind_localhost_ok = false;            // any name may have 127.0.0.0/8 and ::1
};

// [[dns.update]]: what a key may change by DNS UPDATE.
struct DnsUpdateConfig {
    std::string key;
    std::vector<std::string> names;  // below the domain: "web.service", "*.office", "*"
    std::chrono::seconds lease{0};   // 0: records stay until they are removed
    bool may_remove_registered = false;
    std::vector<std::string> reverse = {};  // prefixes: their reverse names may be changed too
};

// [[dns.transfer]]: secondary servers of our zones.
struct DnsTransferConfig {
    std::vector<std::string> to;           // their networks, as prefixes
    std::string key = {};                  // the dns.key that signs their requests; empty: none
    std::vector<std::string> notify = {};  // "10.0.0.53:53"; get a NOTIFY for each new serial
};

struct DnsConfig {
    bool enabled = true;
    std::vector<std::string> listen{"127.0.0.1:8600"};
    std::vector<std::string>
        one_listen;                  // further addresses, where each answer has a single address
    std::size_t addresses = 0;       // in an A or AAAA answer, drawn by weight; 0: all
    std::optional<bool> name_links;  // for libnss-roster; default: true if that is installed
    std::size_t workers = 1;         // UDP workers per address
    std::chrono::seconds ttl{1};     // of service and node answers
    std::chrono::seconds negative_ttl{1};  // SOA MINIMUM
    std::size_t udp_bytes_max = 1232;      // with EDNS, except on loopback
    std::size_t udp_bytes_max_loopback = 8192;
    // Per service, "prefix*" or "*", as in Consul. A TTL in the service's meta takes precedence.
    std::map<std::string, std::chrono::seconds> service_ttl;
    bool prefer_zone = true;                 // answer instances in the agent's own zone first
    unsigned zone_healthy_percent_min = 50;  // below this share, all zones are equal
    bool only_passing = false;               // false: include warning instances, as Consul does
    std::vector<std::string> reverse;        // our reverse zones: "10.0.0.0/8"; loopback always is
    // Services that clients can browse (DNS-SD): a name, "prefix*" or "*".
    std::vector<std::string> browse = {"*"};
    std::vector<DnsRecordConfig> records;
    std::vector<DnsKeyConfig> keys;
    std::vector<DnsUpdateConfig> updates;
    std::vector<DnsTransferConfig> transfers;  // empty: transfers are refused
    std::size_t transfers_max = 10;            // at the same time
    std::size_t transfer_records_max = 100;    // per record set: BIND accepts no more
    std::size_t transfer_journal_bytes_max = std::size_t{64} << 20U;
    std::vector<std::string> allow = private_networks;  // clients; this host is always allowed
    // Networks whose source addresses cannot be forged: no limits of rate or size.
    std::vector<std::string> trusted = private_networks;
    std::uint32_t rate_limit = 200;          // UDP responses per second, name and untrusted network
    std::uint32_t rate_limit_slip = 2;       // above it, every nth is truncated, the rest dropped
    std::size_t unverified_bytes_max = 512;  // UDP, to untrusted clients without a cookie
    std::vector<std::string> cookie_secrets;  // 32 hexadecimal digits each; empty: a random one
    std::optional<std::string> identity;      // default: the node's name; empty: refuse the query
    std::optional<std::string> version;       // default: ours, to this host only; empty: refuse
    std::size_t tcp_connections_max = 1000;   // per listener
    std::size_t tcp_connections_max_per_client = 100;  // except on loopback
    std::chrono::milliseconds tcp_idle_timeout{10'000};
    std::vector<std::string> tls_listen;  // DNS over TLS: "10.0.0.1:853"
    std::filesystem::path tls_certificate;
    std::filesystem::path tls_key;
    DnsForwardConfig forward;
};

}  // namespace agent::config
