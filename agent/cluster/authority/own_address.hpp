#pragma once
// Finds the address at which other hosts reach this one, and whether its ports are free there.
//
// Fed by:  Founding, Joining, and the start of a host that belongs to a cluster.
// Thread:  any. Nothing is sent, and no port stays open.

#include <cstdint>
#include <initializer_list>
#include <string>

namespace agent::authority {

// Returns the source address of packets to `other`, by default outside this network; empty if there
// is none.
std::string find_own_address(const std::string& other = "192.0.2.1");
// Returns why these ports cannot be opened there; empty: they can.
std::string find_port_fault(const std::string& address, std::initializer_list<std::uint16_t> ports);
// The same for the ports of a server that other hosts can join.
std::string find_port_fault(const std::string& address);
bool is_of_this_host(const std::string& address);

}  // namespace agent::authority
