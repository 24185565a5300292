#pragma once
// Opens a TCP connection to a name or an address. Tries each address of a name in turn.
//
// Fed by:  http_client, checks/tcp_check.
// Thread:  the one that runs `socket`.
// Holds:   `localhost` is loopback by definition (RFC 6761 §6.3), without a resolver. Outsiders
//          cannot reach addresses that trust this host, whatever name leads there: link-local ones,
//          and the metadata services of clouds, which hold a machine's secrets. A connection on
//          behalf of others has the socket option IP_FREEBIND, which has no other effect on it. By
//          this option, an agent sees that a connection comes from a check, and not from the
//          agent's user.
// Fails:   "connection refused", "cannot resolve web.local: …". The code is the kernel's, if it
//          was asked.

#include "agent/base/net/endpoint.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/parsed.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/system/error_code.hpp>

#include <string>
#include <vector>

namespace agent::net {

// Returns the error message in lower case, without its category: "connection refused".
std::string sentence(const boost::system::error_code& error);

// On whose behalf to connect: for the user who started this program, for a file of this host, for
// anyone, or for the writer of another machine's node. Each reaches less than the one before.
enum class Reach { all, files, outsiders, node_writers };

// Whether what listens at the address trusts this host: a link-local address, or the metadata service of
// a cloud. Outsiders cannot reach it.
bool trusts_this_host(const boost::asio::ip::address& address);
// Whether the kernel would connect to this host's loopback: also for 0.0.0.0 and ::ffff:127.0.0.1.
bool leads_to_loopback(const boost::asio::ip::address& address);
// The same for a host as it is written, without a resolver: "::1", "LOCALHOST.", "a.localhost".
bool spells_loopback(const std::string& host);
// Returns why the address is out of reach; empty if it is not.
std::string refuse_address(const boost::asio::ip::address& address, Reach reach);
// The same for the local address of a connected socket, which shows where a virtual address has led.
std::string refuse_source(const boost::asio::ip::address& address, Reach reach);
// In those messages. The result of a check has only its health and a message.
inline constexpr const char* loopback_is_refused =
    " is the checker's own loopback, so an operator must register this check, or the checker must "
    "set checks.external_loopback";

// Returns "10.0.0.1" for ::ffff:10.0.0.1, as a socket for both families reports it.
std::string plain_address(const boost::asio::ip::address& address);
// Returns the IP addresses of a name, or the IP address itself.
coord::Task<coord::Parsed<std::vector<std::string>>> resolve_host(boost::asio::io_context& io,
                                                                  std::string host);

// Closing the socket ends the attempt. `prepare` gets the descriptor before each attempt.
coord::Task<coord::Fallible> connect(boost::asio::ip::tcp::socket& socket,
                                     HostPort to,
                                     Reach reach = Reach::all,
                                     void (*prepare)(int) = nullptr);

}  // namespace agent::net
