#pragma once
// The secret that the servers of cluster.servers share: its file, and how they prove to know it.
//
// Fed by:  cluster.secret_file, which is read at each use.
// Read by: request_certificate(), FirstServer and Admissions.
// Thread:  agent.
// Holds:   only a proof is sent, which is of no use with another server: it covers the key that
//          the server has shown in the TLS handshake. The secret admits a server only from an
//          address of a listed name. Without cluster.voters, the server must go by that name.
// Fails:   a sentence for the user.
// Source:  RFC 2104.

#include "agent/base/config/settings/cluster.hpp"
#include "agent/cluster/authority/join_messages.hpp"
#include "coord/base/async.hpp"
#include "coord/base/parsed.hpp"

#include <boost/asio/io_context.hpp>

#include <filesystem>
#include <string>
#include <string_view>

namespace agent::authority {

// Refuses a secret that could be guessed from a proof.
coord::Parsed<std::string> read_secret(const std::filesystem::path& file);

// `server_key`: of the certificate of the server that is asked, as key_of() returns it.
std::string
prove_request(std::string_view secret, std::string_view server_key, const JoinRequest& request);
std::string prove_server(std::string_view secret, std::string_view server_key);
bool is_same_proof(std::string_view one, std::string_view other);

// Returns why the request does not prove the secret; empty: it does.
std::string refuse_stranger(const config::ClusterConfig& cluster,
                            std::string_view server_key,
                            const JoinRequest& request);
// Whether a server that names this entry of cluster.servers goes by it, and not by its address.
bool is_known_by_entry(const config::ClusterConfig& cluster, const std::string& entry);
// Returns why no server can connect from this address with the entry `name`; empty: one can.
coord::Task<std::string> refuse_place(boost::asio::io_context& io,
                                      const config::ClusterConfig& cluster,
                                      std::string name,
                                      std::string from);

}  // namespace agent::authority
