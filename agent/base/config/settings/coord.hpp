#pragma once
// [coord] of roster.toml, and the tables below it.

#include "coord/base/saved_snapshot.hpp"
#include "coord/base/server_limits.hpp"
#include "coord/base/tls_context.hpp"
#include "coord/proto/four_letter_word.hpp"

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace agent::config {

inline constexpr std::chrono::milliseconds session_timeout_min{1'000};
inline constexpr std::chrono::milliseconds session_timeout_max{600'000};
// HTTP requests time out after 30 s.
inline constexpr std::chrono::milliseconds write_patience_max{20'000};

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

}  // namespace agent::config
