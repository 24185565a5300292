#pragma once
// Prepares requests to the Consul that [consul] names.
//
// Fed by:  Bridge, every few seconds: tokens and certificates are replaced while it runs.
// Thread:  any. It reads files.
// Fails:   an error message, which never quotes the token.

#include "agent/base/net/http_client.hpp"
#include "coord/base/parsed.hpp"
#include "modules/consul_move/bridge/settings.hpp"

namespace agent::bridge {

// Returns a request with Consul's URL and the credentials. The caller appends the path.
coord::Parsed<net::HttpRequest> read_consul_access(const Settings& config);

}  // namespace agent::bridge
