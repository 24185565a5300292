#pragma once
// Admission of hosts by the servers of a cluster that has its own certificate authority.
//
// Fed by:  agent/main, which has the certificate authority.
// Read by: Server and its connections.
// Thread:  the callbacks are called on the coord thread. `answer` must call `reply` once, on any
//          thread.

#include "coord/base/established_tls.hpp"

#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace coord {

struct HostAdmission {
    using Reply = std::function<void(std::string)>;

    // Handles a host's request for a certificate. `from` is its address.
    std::function<void(std::string request, std::string from, Reply reply)> answer;
    // The znode whose children are named after the keys of the admitted hosts (TlsPeer::key).
    // Clients of the TLS ports with any other key are disconnected. Empty: there is no certificate
    // authority yet.
    std::string keys;
    // Returns true if the certificate matches `listed`, the data of its key's znode. This protects
    // against a stolen key of the authority, which could sign other names for an admitted key.
    // Empty: no check.
    std::function<bool(std::string_view listed, const TlsPeer& peer)> describes;
    // Serves an admitted host that has selected HTTP.
    std::function<void(std::shared_ptr<EstablishedTls>)> serve_http;
    // Gets a client that has selected site_protocol. It is not known who that is.
    std::function<void(std::shared_ptr<EstablishedTls>)> serve_site;
    // The authority's key, which only servers may know. It is sent to every member as soon as that
    // is linked. If empty, the key that another member sends first is used.
    std::string secret;
    std::function<void(std::string secret)> learn;  // called for each key received
};

inline constexpr std::size_t join_request_bytes_max = std::size_t{16} << 10U;

}  // namespace coord
