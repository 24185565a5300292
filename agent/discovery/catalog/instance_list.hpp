#pragma once
// Reads the list of instances that an application keeps in the data of /services/<name>:
// "192.168.0.1:8080, 192.168.0.2:8080".
//
// Fed by:  ListedInstances, with the data of any service's znode, whoever wrote it.
// Thread:  any; a pure function.
// Holds:   each address and port is listed once. Time and memory are proportional to the text.
// Fails:   never: any other text yields no list.

#include "agent/base/net/endpoint.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::catalog {

struct InstanceList {
    std::vector<net::HostPort> places;  // IP addresses or domain names; port 0: none was given
    std::size_t faults = 0;             // entries that are left out
    std::string fault;                  // the first of them
};

inline constexpr std::size_t listed_places_max = 10'000;
inline constexpr std::size_t list_bytes_max = 1U << 20U;

// Entries are separated as people and programs do it: by commas, semicolons or white space of any
// script, as a JSON array, or as Java and Python print a list. A domain name needs a port.
//
// A single address without a port and a comma is not a list: Curator writes its host's address into
// each znode that was created without data. A text with more invalid than valid entries is not a
// list either.
std::optional<InstanceList> parse_instance_list(std::string_view text);

}  // namespace agent::catalog
