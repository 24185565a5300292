#pragma once
// Computes HAProxy's file and servers, and the commands that update a running HAProxy.
//
// Fed by:  HaproxySink, with a desired set and HAProxy's replies.
// Thread:  any; pure functions.
// Holds:   each service is a backend, and each instance a server whose name is the same in the file
//          and at run time. A draining instance has weight 0. A backup instance has a server with
//          another name, because HAProxy cannot make a server a backup at run time. The server of a
//          removed instance is put into maintenance; RetiredServers decides when to delete it. An
//          agent-check sets the weight and the state of its server, unless the server drains.

#include "agent/discovery/sinks/desired_set.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

namespace agent::sinks {

struct HaproxyServer {
    std::string address = {};  // with the port
    unsigned weight = 1;       // 0 to 256
    bool backup = false;
    // Only set in replies of HAProxy:
    unsigned admin_state = 0;
    std::size_t sessions = 0;
    std::string id = {};  // as `show stat` takes it: "3 4 2" is server 2 of backend 3
    // It has an agent-check; the agent-check is enabled, and sets the weight and the state.
    bool has_agent = false;
    bool obeys_agent = false;
};

using HaproxyServers = std::map<std::string, HaproxyServer>;    // by name
using HaproxyBackends = std::map<std::string, HaproxyServers>;  // by name

// Letters, digits and "_.-" stay; other characters become a colon with two hexadecimal digits.
std::string haproxy_name(std::string_view text);

// `keywords` apply to each server. An agent-check reports a percentage of the weight, and HAProxy
// rounds the result down. So with an agent-check, the weights are as large as possible.
HaproxyServers haproxy_servers(const DesiredService& service, std::string_view keywords);

std::string haproxy_file(const DesiredSet& set, const config::SinkConfig& config);

// Returns the commands whose replies parse_haproxy() and parse_haproxy_process() read. There may be
// other replies between them.
std::vector<std::string> haproxy_questions(const DesiredSet& set, const config::SinkConfig& config);
HaproxyBackends parse_haproxy(std::string_view replies);

// The HAProxy process that has replied.
struct HaproxyProcess {
    ::pid_t id = 0;                       // 0: not known
    std::vector<std::string> files = {};  // configuration files that it has read, in this order
    // It has read the sink's file with the current lines for each backend.
    bool has_lines = false;
};

HaproxyProcess parse_haproxy_process(std::string_view replies, const config::SinkConfig& config);

// How HAProxy differs from a set.
struct HaproxyDifference {
    std::vector<std::string> commands;
    std::string refusal;                         // why HAProxy refused the first command, if it did
    std::vector<std::string> missing;            // backends: only a reload adds them
    std::map<std::string, std::size_t> leaving;  // sessions by "backend/server"
    std::set<std::string> busy;                  // as in Outcome
    DesiredSet settled;                          // services that do not differ
    // By backend: the servers of removed instances that have no session.
    HaproxyBackends retired;
};

HaproxyDifference compare_haproxy(const DesiredSet& wanted,
                                  const HaproxyBackends& found,
                                  const std::string& keywords);

// A backend in which HAProxy had the desired servers at the last comparison.
struct SettledBackend {
    std::shared_ptr<const DesiredService> service;
    HaproxyServers retired = {};  // in maintenance
};

struct HaproxyChanges {
    std::vector<std::string> commands;
    std::vector<std::string> leaving;  // "backend/server": these get no new sessions
};

// Returns the changes for the servers that differ from `wanted`, and takes them as done. Returns
// nothing if HAProxy has to be asked: if more than one instance in 50 has changed, if the sessions
// of a newly drained one must be counted, or if weights are scaled and so depend on each other.
std::optional<HaproxyChanges> advance(SettledBackend& backend,
                                      std::shared_ptr<const DesiredService> wanted,
                                      const std::string& keywords);
// Whether the replies to these commands are all known to mean success.
bool are_accepted(std::string_view replies);
// Whether the replies to `show servers conn` list all of these servers without a session.
bool are_idle(std::string_view replies, const std::vector<std::string>& paths);

// Where a server is in HAProxy.
struct HaproxyPlace {
    std::string backend;
    std::string server;
    std::string id;  // as in HaproxyServer

    bool operator==(const HaproxyPlace&) const = default;
};

// Reads the reply to `show stat`. Returns whether HAProxy has sent no request to the server for
// `quiet`, and has not tried to.
bool has_been_unused(std::string_view reply, const HaproxyPlace& place, std::chrono::seconds quiet);

}  // namespace agent::sinks
