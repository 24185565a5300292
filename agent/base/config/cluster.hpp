#pragma once
// Reads the section [cluster] of the configuration, and finds this host in a list of servers.
//
// Fed by:  file.cpp, after [coord].
// Thread:  any.
// Fails:   ConfigErrors, through the reader.

#include "agent/base/config/config_fwd.hpp"
#include "agent/base/net/interfaces.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace agent::config {

class TableReader;

void read_cluster(TableReader& in, Config& config);

// For the names in cluster.tokens.
bool is_token_name(std::string_view name);
inline constexpr const char* token_name_rule =
    R"(the name of a token, such as "web" or "web.2": up to 32 lower-case letters, digits, - and _)";

// Returns the server that is one of the addresses, or else the only one with the node's name, with or
// without a domain. Empty: there is none.
std::string find_own_server(const std::vector<std::string>& servers,
                            std::string_view node,
                            const net::OwnAddresses& own);

}  // namespace agent::config
