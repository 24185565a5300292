// Tested by: tests/system/bridge_test.py
#include "modules/consul_move/bridge/consul_access.hpp"

#include "agent/base/model/service.hpp"
#include "agent/base/net/http_client.hpp"
#include "agent/discovery/sources/api_credentials.hpp"
#include "coord/base/parsed.hpp"
#include "modules/consul_move/bridge/settings.hpp"

#include <cstddef>
#include <string>
#include <utility>

namespace agent::bridge {

coord::Parsed<net::HttpRequest> read_consul_access(const Settings& config) {
    auto read = sources::read_credentials({.authority = {.file = config.ca_file},
                                           .certificate = {.file = config.cert_file},
                                           .key = {.file = config.key_file},
                                           .token = {config.token, config.token_file},
                                           .uses_tls = fold_case(config.url).starts_with("https:")},
                                          "[consul]");
    if (!read.value) return {{}, read.error};
    if (!config.token_file.empty() && read.value->token.empty())
        return {{}, "[consul]: " + std::string(config.token_file) + " is empty"};
    net::HttpRequest request;
    request.url = config.url.substr(0, config.url.find_last_not_of('/') + 1);
    request.header.emplace_back("User-Agent", "roster");
    if (!read.value->token.empty())
        request.header.emplace_back("X-Consul-Token", read.value->token);
    request.tls = read.value->tls;
    request.tls_server_name = config.tls_server_name;
    request.body_bytes_max = std::size_t{64} << 20U;
    return {std::move(request), {}};
}

}  // namespace agent::bridge
