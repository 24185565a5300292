#pragma once
// This host's data about its cluster: its certificate, the authority, and the servers' addresses.
//
// Fed by:  Founding and Joining; renewals.
// Read by: agent/main, which configures the core and its client with it.
// Thread:  agent.
// Holds:   the directory is complete or missing. Only its owner can read it. A host that has the
//          authority's key is a server.
// Fails:   std::runtime_error with one line a person can act on.

#include "agent/cluster/authority/certificates.hpp"
#include "coord/base/tls_context.hpp"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::authority {

// The servers' ports, in addition to those in roster.toml.
inline constexpr std::uint16_t client_tls_port = 2281;
inline constexpr std::uint16_t peer_tls_port = 2888;

struct Credentials {
    HostRole role = HostRole::agent;
    std::string address;               // this host's, for the others; a server's may be a name
    std::vector<std::string> servers;  // their addresses
    std::string certificate;           // followed by the authority's
    std::string key;                   // of the certificate
    CertificateAuthority authority;    // agents have its certificate only
    // This host has just joined: its core's earlier data has not been moved aside yet.
    bool begins_anew = false;
    std::vector<std::string> standbys = {};  // those of `servers` that have no vote
    bool is_disposable = false;              // by its token
    bool was_agent = false;  // This server has kept the session and the catalog that it had as one.

    [[nodiscard]] std::string authority_name() const;
};

// Returns the credentials of a cluster's first server.
Credentials
found_cluster(CertificateAuthority authority, const CertifiedHost& server, std::int64_t now_ms);

std::optional<Credentials> load_credentials(const std::filesystem::path& directory);
// Replaces the whole directory. The old one remains beside it.
void save_credentials(const std::filesystem::path& directory, const Credentials& credentials);

// These replace one file in the directory.
void save_certificate(const std::filesystem::path& directory, const std::string& certificate);
void save_place(const std::filesystem::path& directory, const Credentials& credentials);

// Replaces the files of the authority, and removes that of the next one.
void save_authority(const std::filesystem::path& directory, const CertificateAuthority& authority);
// Saves an authority that this server has made, before the cluster accepts it.
void save_next_authority(const std::filesystem::path& directory,
                         const CertificateAuthority& authority);
std::optional<CertificateAuthority> load_next_authority(const std::filesystem::path& directory);

// Includes the key, for other servers.
std::string encode(const CertificateAuthority& authority);
std::optional<CertificateAuthority> decode_authority(std::string_view text);

// Calls `save`. If it throws, logs why and returns false: a full disk must not stop the agent,
// which goes on with the data in memory.
bool is_saved(const std::function<void()>& save);

// The files of the certificate, for either side of TLS.
coord::TlsOptions tls_files(const std::filesystem::path& directory);

}  // namespace agent::authority
