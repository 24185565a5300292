#pragma once
// The configuration with its defaults: a struct for each table of roster.toml.
//
// Fed by:  file, which reads roster.toml and services.d/*.toml.
// Read by: main, which gives each room its part.
// Thread:  any; these are values.

#include "agent/config/access_control.hpp"
#include "agent/config/config_error.hpp"
#include "agent/config/guard.hpp"
#include "agent/model/service.hpp"
#include "coord/base/saved_snapshot.hpp"
#include "coord/base/server_limits.hpp"
#include "coord/base/tls_context.hpp"
#include "coord/proto/four_letter_word.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace agent::config {

inline constexpr std::chrono::milliseconds session_timeout_min{1'000};
inline constexpr std::chrono::milliseconds session_timeout_max{600'000};
// HTTP requests time out after 30 s.
inline constexpr std::chrono::milliseconds write_patience_max{20'000};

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

struct HttpConfig {
    std::vector<std::string> listen{"127.0.0.1:8500"};  // also "unix:/run/roster/http.sock"
    std::size_t connections_max = 20'000;
    std::size_t body_bytes_max = std::size_t{1} << 20U;  // kv values: 512 KiB
    // Requests and replies in memory, of all clients together.
    std::size_t clients_bytes_max = std::size_t{256} << 20U;
    std::map<std::string, std::string> response_headers;
    // Services in roster_service_instances. Default: 1,000 if this agent runs a server of the core,
    // otherwise none: the servers report for all.
    std::optional<std::size_t> service_metrics_max;
    // Further names in a request's Host header: "roster.example", "*.corp.example".
    std::vector<std::string> names;
    bool page = true;                     // serve the web page at /ui/
    std::vector<std::string> tls_listen;  // HTTPS: "10.0.0.1:8501"
    std::filesystem::path tls_certificate;
    std::filesystem::path tls_key;
};

// [coord.tls]: the TLS listeners of the embedded core.
struct CoordTlsConfig {
    std::vector<std::string> listen;
    coord::TlsOptions files;
};

// [coord.connect_tls]: TLS to the ensemble of `connect`.
struct CoordConnectTlsConfig {
    bool enabled = false;  // true if the table exists
    std::string server_name;
    coord::TlsOptions files;
};

struct CoordConfig {
    std::string connect;  // an existing ensemble; empty: the embedded core
    std::vector<std::string> listen{"127.0.0.1:2181"};
    bool client_plain = false;  // let clients on other hosts use `listen` without TLS
    std::string peer_listen;    // for the other servers; empty: a single server
    std::string
        peer_address;  // where the other servers reach it; default: this host's entry in `servers`
    std::vector<std::string> servers;           // all, including this one
    bool peer_plain = false;                    // allow peers on other hosts without TLS
    std::optional<coord::TlsOptions> peer_tls;  // [coord.peer_tls]
    std::chrono::milliseconds session_timeout{10'000};
    std::chrono::milliseconds write_patience{5'000};  // how long an API write waits for the core
    std::size_t jute_maxbuffer = 1048575;             // of the ensemble in `connect`
    CoordTlsConfig tls;
    CoordConnectTlsConfig connect_tls;
    // The embedded core expires sessions at most half a second late.
    coord::ServerLimits limits{.tick = std::chrono::milliseconds(500),
                               .session_timeout_min = std::chrono::milliseconds(1000)};
    std::vector<std::string> four_letter_words{coord::four_letter_words_default.begin(),
                                               coord::four_letter_words_default.end()};  // "*": all
    std::string super_digest;     // "super:<base64>": such clients bypass all ACLs; empty: none
    std::string super_subject;    // the same by a certificate's subject, in RFC 2253's form
    bool enforce_quota = false;   // false: only report hard quotas, as ZooKeeper does
    bool read_only_mode = false;  // serve reads without a leader
    std::optional<coord::BackupOptions> backup;  // [coord.backup]
};

struct ChecksConfig {
    bool enable_script_checks = false;       // registered over HTTP
    bool enable_local_script_checks = true;  // declared in files
    bool share_outputs = false;              // publish whole outputs, not only the first line
};

struct LogConfig {
    std::string level = "info";
    std::map<std::string, std::string> levels;  // per logger name
};

// [[sink]]: a balancer, a file or a program that follows services.
struct SinkConfig {
    std::string name;
    std::string kind = "template";            // the name of a row in sinks/sink_kinds.cpp
    std::vector<std::string> services;        // a name, "prefix*" or "*"
    std::vector<std::string> tags;            // an instance must have all of them
    std::string zone;                         // its instances come first
    bool only_passing = false;                // leave out instances with a warning
    std::chrono::milliseconds wait_min{200};  // how long a change waits for further ones
    std::chrono::milliseconds wait_max{5'000};
    std::chrono::milliseconds timeout{30'000};  // of each command
    std::filesystem::path into;                 // the file
    std::filesystem::path source;               // of a template
    // The programs with their arguments.
    std::vector<std::string> command;   // of exec; gets the instances on standard input
    std::vector<std::string> validate;  // "{candidate}" stands for the file before it is in place
    std::vector<std::string> reload;
    std::filesystem::path pid_file;         // of the program whose processes read `into`
    std::string socket;                     // of HAProxy, with level admin
    std::vector<std::string> backend;       // further lines of each of HAProxy's backends
    std::string server = "check inter 1s";  // keywords of each of its servers
    bool as_root = false;  // the root helper writes the files and runs the commands
};

// Whether SIGTERM closes the session. If not, the next start continues it.
enum class Leave { unless_restarted, always, never };

// [alerts]: the program that gets each finding.
struct AlertsConfig {
    std::vector<std::string> command;  // the program first; empty: none
    std::chrono::milliseconds timeout{10'000};
};

// [[command]]: a program that orders may start on this host.
struct CommandConfig {
    std::string name;
    std::vector<std::string> run = {};  // the program first; "{NAME}" stands for a parameter
    std::map<std::string, std::string> params = {};  // the pattern that each must match as a whole
    std::string user = {};                           // default: the agent's
    std::chrono::milliseconds timeout{300'000};
    // How long the host's services may take to serve again afterwards, including a reboot.
    std::chrono::milliseconds recovery{600'000};
    bool reboots = false;          // it is done only when the host has booted again
    std::uint64_t memory_max = 0;  // bytes; 0: no limit
    std::uint64_t tasks_max = 0;   // 0: systemd's default
    unsigned cpu_percent_max = 0;  // of one processor; 0: no limit

    bool operator==(const CommandConfig&) const = default;
};

// [[files]]: a set of files that this host takes.
struct FilesConfig {
    std::string set;
    std::vector<std::string> services = {};  // of this host: they wait for the decided version
    // By name in the set. A name that ends with a slash is a folder.
    std::map<std::string, std::string> into = {};
    std::vector<std::string> check = {};  // "{dir}" stands for the folder of the staged version
    std::vector<std::string> reload = {};
    std::chrono::milliseconds timeout{30'000};  // of each command
    bool as_root = false;  // the root helper writes the files and runs the commands

    bool operator==(const FilesConfig&) const = default;
};

// `repair` in a [[service]] or [[check]]. It is no field of theirs, so no request can set it.
struct RepairRule {
    std::string service;  // its id; empty: a check of the host
    std::string check;    // its id; empty: every check of the service
    std::string action;   // "restart", or the name of a [[command]]

    bool operator==(const RepairRule&) const = default;
};

// [repair]: the budgets of what `repair` in a service or check allows.
struct RepairConfig {
    bool observe = false;       // only say what would be done
    unsigned attempts_max = 3;  // for one instance, within `window`
    std::chrono::milliseconds window{600'000};
    std::chrono::milliseconds pause{10'000};         // after the first attempt; doubles with each
    std::chrono::milliseconds cool_down{1'800'000};  // after the last attempt
    unsigned share_percent = 10;                     // of all hosts may repair at the same time

    bool operator==(const RepairConfig&) const = default;
};

enum class Follow { all, asked };

// [catalog]: which services an agent keeps in memory. The agent of a server keeps all.
struct CatalogConfig {
    Follow follow = Follow::all;
    std::vector<std::string> always = {};        // also without a question: a name or "prefix*"
    std::chrono::milliseconds keep{86'400'000};  // after the last question
    std::size_t follow_max = 10'000;             // services and nodes that were asked for
    // Agents that follow all: "http://10.0.0.1:8500". Empty: the servers of the joined cluster.
    std::vector<std::string> servers = {};
};

struct Config {
    std::string node;     // default: the hostname
    std::string node_id;  // uuid; default: generated and kept in the data directory
    // Of the node. Default: of the first HTTP listener beyond loopback, else 127.0.0.1.
    std::string address;
    std::map<std::string, std::string> meta;
    std::filesystem::path data_dir = "/var/lib/roster";
    std::string domain = "roster.internal";
    std::string datacenter = "dc1";
    std::string zone;
    std::string member_path;  // also keep an ephemeral znode for this host there; empty: do not
    Leave leave_on_terminate = Leave::unless_restarted;
    std::optional<AccessControl> access_control;  // default: see complete()
    std::filesystem::path services_dir;  // default: services.d beside the configuration file
    DnsConfig dns;
    HttpConfig http;
    CoordConfig coord;
    ChecksConfig checks;
    LogConfig log;
    GuardConfig guard;
    CatalogConfig catalog;
    AlertsConfig alerts;
    RepairConfig repair;
    std::vector<Grant> grants;                 // [[grant]]
    std::vector<ServiceDefinition> services;   // [[service]]
    std::vector<CheckDefinition> node_checks;  // [[check]]
    std::vector<SinkConfig> sinks;             // [[sink]]
    std::vector<CommandConfig> commands;       // [[command]]
    std::vector<FilesConfig> files;            // [[files]]
    std::vector<RepairRule> repairs;           // of `services` and `node_checks`
};

struct ServicesFile {
    std::vector<ServiceDefinition> services;
    std::vector<CheckDefinition> node_checks;  // and those whose service is declared elsewhere
    std::vector<RepairRule> repairs = {};
};

// Whether files may declare script checks: ChecksConfig::enable_local_script_checks.
enum class Scripts { allowed, refused };

}  // namespace agent::config
