#pragma once
// Decides who may use the znodes of Roster through the core's own ports: /services, /roster, and
// their quotas.
//
// Fed by:  CoreGate, with the client and each znode that it wants to use.
// Thread:  any; a pure function.
// Holds:   an instance, a node, its figures and its sinks belong to the agent of that node. All other
//          znodes of Roster belong to the agents, and those with secrets are hidden from others. Only
//          servers admit hosts, write tokens and orders, and tell how all hosts are.
//          Locks, barriers, queues, shares and the instances of Curator's clients are open. ACLs hold besides.

#include "agent/cluster/rights/rules.hpp"
#include "coord/base/client_rights.hpp"

#include <functional>
#include <memory>
#include <set>
#include <string>

namespace agent::rights {

using HostNames = std::set<std::string, std::less<>>;  // escaped as in paths

struct CoreClient {
    std::string node;                    // of an agent with a certificate; empty: it is none
    bool is_server = false;              // the agent has a server of the core
    std::shared_ptr<const Rules> rules;  // of all others
    const HostNames* hosts = nullptr;    // that have an agent; null: they are not known
};

coord::Ruling judge(const CoreClient& client, const coord::ZnodeUse& use);

}  // namespace agent::rights
