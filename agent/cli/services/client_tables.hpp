#pragma once
// `roster services NAME --clients`: prints who uses a service, and what Roster cannot see.
//
// Thread:  main's, which waits.
// Fails:   exits with 1 if a host has not answered, after printing what the others know.

#include "agent/cli/console.hpp"

#include <string>

namespace agent::cli {

// Returns the exit code.
int print_clients(const Console& console,
                  const std::string& http_addr,
                  const std::string& service,
                  bool as_json);

}  // namespace agent::cli
