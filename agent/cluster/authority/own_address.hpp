#pragma once
// Finds the address at which other hosts reach this one, and whether its ports are free there.
//
// Fed by:  Founding, Joining, and the start of a host that belongs to a cluster.
// Thread:  any. Only a name is looked up, and no port stays open.

#include "agent/base/host/network.hpp"
#include "agent/cluster/authority/address_choice.hpp"

#include <cstdint>
#include <filesystem>
#include <initializer_list>
#include <string>
#include <vector>

namespace agent::authority {

Routes read_routes(const host::Network& network);
// Returns the address of the default route; empty if there is none.
std::string find_default_address(const host::Network& network);
// Returns this host's addresses that its name leads to, and then the one in `last_file` if it still
// has that. Waits a second for DNS.
std::vector<std::string> find_named_addresses(const host::Network& network,
                                              const std::string& name,
                                              const std::filesystem::path& last_file);
// Returns the address at which a server listens: all of them, if it is known by a name.
std::string listen_address(const host::Network& network, const std::string& server);
// Returns why these ports cannot be opened there; empty: they can.
std::string find_port_fault(const host::Network& network,
                            const std::string& address,
                            std::initializer_list<std::uint16_t> ports);
// The same for the ports of a server that other hosts can join.
std::string find_port_fault(const host::Network& network, const std::string& address);
bool is_of_this_host(const host::Network& network, const std::string& address);

}  // namespace agent::authority
