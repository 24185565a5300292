#pragma once
// Tests whether programs on this host find the agent's names.
//
// Fed by:  resolver_command.
// Thread:  main's; it waits for the answers.
// Holds:   looks up the agent's own node twice: directly at the agent, and as any program does,
//          through nsswitch.conf and this host's resolver.

#include "agent/cli/console.hpp"
#include "agent/cli/resolver/host_resolver.hpp"
#include "agent/cli/resolver/resolver_findings.hpp"
#include "agent/cli/resolver/resolver_plan.hpp"

#include <functional>
#include <string>
#include <vector>

namespace agent::cli {

struct Lookup {
    std::vector<std::string> addresses;
    std::string error;       // a sentence, if there are none
    bool is_silent = false;  // no answer arrived
};

struct StatusQuestion {
    AgentDns agent;
    std::string node_name;             // "host1.node.roster.internal"
    HostResolver resolver;             // the one in use
    std::vector<std::string> files;    // written by setup
    bool has_link = false;             // link_name exists
    bool asks_dns = true;              // by nsswitch.conf
    std::vector<Finding> before = {};  // about the files that a name passes first
    std::vector<Finding> after = {};   // about the resolver's own, and containers
    std::string loss = {};  // what the setup keeps the host or its containers from finding
};

using AskAgent = std::function<Lookup(const net::HostPort& server, const std::string& name)>;
using AskHost = std::function<Lookup(const std::string& name)>;

Lookup ask_agent(const net::HostPort& server, const std::string& name);
Lookup ask_host(const std::string& name);  // getaddrinfo, with a shorter timeout

struct Status {
    std::vector<Finding> findings;
    std::string verdict;
    Colour colour = Colour::green;
    ExitCode code = exit_ok;
};

Status find_status(const StatusQuestion& question, const AskAgent& agent, const AskHost& host);
void print_status(const Console& console, const Status& status, bool as_json);

}  // namespace agent::cli
