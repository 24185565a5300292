#pragma once
// Proves that programs of this host reach a service at its virtual address, and that their
// connections can be closed.
//
// Fed by:  virtual_setup: the first before the agent restarts, the second afterwards.
// Thread:  main's, which waits.
// Holds:   registers a listener of its own on the loopback, and deregisters it. All hosts use one
//          name for it, because a name keeps its address. It closes no connection but its own.
// Fails:   with the step that failed, and what the agent reports.

#include "agent/base/config/config.hpp"
#include "agent/cli/api_client.hpp"
#include "coord/base/fallible.hpp"

namespace agent::cli {

struct VirtualProof {
    const Console& console;
    const config::Config& config;
    ApiClient api;
    bool has_helper = false;  // otherwise this process does what needs privileges
};

// Attaches the hook as the agent would. It redirects nothing yet.
coord::Fallible attach_hook(const VirtualProof& proof);
coord::Fallible prove_virtual(const VirtualProof& proof);

// Returns what the cluster reports about services that no virtual address can lead to; empty if nothing.
std::string find_unusable_names(const ApiClient& api);

}  // namespace agent::cli
