#pragma once
// The settings of the embedded core, with ZooKeeper's defaults where it has one.
//
// Fed by:  agent/main, from the configuration; tests.

#include "coord/base/client_rights.hpp"
#include "coord/base/host_silence.hpp"
#include "coord/base/membership.hpp"
#include "coord/base/server_limits.hpp"
#include "coord/base/tls_context.hpp"
#include "coord/raft/peer_links.hpp"
#include "coord/server/host_admission.hpp"
#include "coord/tree/format_version.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace coord {

class PeerTransport;

struct ServerOptions : ServerLimits {
    std::vector<std::string> listen{"127.0.0.1:2181"};  // "host:port"; port 0 takes any free port
    std::vector<std::string> tls_listen;                // the same for TLS connections
    TlsOptions tls;                                     // for tls_listen
    std::optional<HostAdmission> hosts = {};  // admission to tls_listen; nullopt: see `tls`
    // Links to the other servers. nullopt: a single server, to which none can be added.
    std::optional<PeerLinksOptions> peers;
    // The servers that form a new cluster together, including this one. Empty: it forms one alone.
    std::vector<std::string> servers;
    Healing healing = {};
    std::filesystem::path data_dir;
    // Replaces the network links of `peers`, in simulations. Must outlive this server.
    PeerTransport* transport = nullptr;
    std::string peer_address = "local";  // this server's address for other servers
    std::chrono::milliseconds heartbeat{100};
    std::chrono::milliseconds election_timeout{300};
    // How long clients stay connected, and writes wait, without a leader.
    std::chrono::milliseconds leaderless_max{5000};
    // How long new clients wait without a leader. After that, they can try another server.
    std::chrono::milliseconds leaderless_joining_max{1000};
    bool read_only_mode = false;  // readonlymode.enabled: serve reads without a leader
    bool has_feeds = true;        // false: clients use watches, as with earlier releases
    std::size_t forwarded_bytes_max = std::size_t{16} << 20U;  // per member, not in the log yet
    std::size_t trailing_entries = 20'000;  // log entries kept for servers that lag behind
    std::size_t snapshot_log_bytes = std::size_t{64} << 20U;
    std::vector<std::string> four_letter_words{"*"};  // the enabled ones; "*": all
    FormatVersions formats = {};                      // tests can simulate another release
    // How long a downgrade remains possible after all servers have been upgraded; see
    // FormatUpgrade.
    std::chrono::seconds downgrade_window{std::chrono::hours{24}};
    bool enforce_quota = false;  // if false, exceeding a hard quota is only logged
    std::string super_digest;    // "super:<base64>"; empty: no superuser
    std::string super_subject;   // the superuser's certificate subject, as in RFC 2253; empty: none
    // For new clients, except this process's own agent. Empty: only ACLs apply.
    FindRights find_rights;
    // Returns the user of a local client: connections_per_address_max applies to each user. Empty:
    // it applies to the whole host.
    std::function<std::string(int socket)> find_account;
    // Returns the requests a second that the clients of this account may send.
    std::function<std::optional<unsigned>(const std::string& account)> find_rate_limit;
    // Called on the coord thread. Empty: hosts are not watched.
    std::function<void(HostSilence)> on_silence;
    // Milliseconds since 1970, for ctime and mtime. If empty, the system clock is used.
    std::function<std::int64_t()> wall_clock_ms;

    [[nodiscard]] bool has_authority() const { return hosts && !hosts->keys.empty(); }
    // False for a single server.
    [[nodiscard]] bool has_peers() const { return peers.has_value() || transport != nullptr; }
};

}  // namespace coord
