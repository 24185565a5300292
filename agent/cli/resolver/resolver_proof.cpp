#include "agent/cli/resolver/resolver_proof.hpp"

#include "agent/cli/host_program.hpp"
#include "agent/cli/pause.hpp"
#include "agent/cli/resolver/dns_lookup.hpp"
#include "coord/base/fallible.hpp"

#include <algorithm>
#include <cstdlib>
#include <sstream>

namespace agent::cli {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

constexpr int no_error = 0;
constexpr int no_such_name = 3;
constexpr int refused = 5;
// Reserved by RFC 2606 §3; public DNS has it.
constexpr const char* public_name = "example.com";

// Hosts without access to public DNS can only look up their search domains. The agent itself denies some
// names, so only a domain that exists proves that it forwards.
bool knows_a_domain(const net::HostPort& server, const AgentProof& proof) {
    return std::any_of(proof.search.begin(), proof.search.end(), [&](const std::string& domain) {
        const auto answer = lookup(server, domain, parse_type("SOA"), 5s);
        return answer.value && answer.value->rcode == no_error;
    });
}

// Whether the host would lose answers if it asked only the agent.
bool finds_other_names(const AgentProof& proof) {
    return std::any_of(proof.present.begin(), proof.present.end(), [&](const auto& server) {
        const auto answer = lookup(server, public_name, parse_type("A"), 5s);
        const int rcode = answer.value ? answer.value->rcode : -1;
        return rcode == no_error || rcode == no_such_name || knows_a_domain(server, proof);
    });
}

}  // namespace

coord::Fallible prove_agent(const AgentProof& proof) {
    const auto server = net::format(proof.server);
    const auto own = ask_agent(proof.server, proof.node_name);
    if (own.is_silent)
        return coord::failure("no agent answers on " + server + " (" + own.error +
                              "): start it, or restart it if its configuration has changed");
    if (own.addresses.empty())
        return coord::failure("the agent on " + server +
                              " does not answer for its own node: " + own.error);
    const auto others = lookup(proof.server, public_name, parse_type("A"), 5s);
    const int rcode = others.value ? others.value->rcode : -1;
    if (rcode == no_error || rcode == no_such_name || knows_a_domain(proof.server, proof))
        return {};
    if (!finds_other_names(proof)) return {};
    if (rcode == refused)
        return coord::failure("the agent on " + server +
                              " refuses other domains: restart it if dns.forward has changed");
    return coord::failure("the agent on " + server + " cannot look up other domains (" +
                          public_name + ": " + (others.value ? format_rcode(rcode) : others.error) +
                          "): check dns.forward.servers");
}

Lookup ask_host_anew(const std::string& name) {
    ::setenv("RES_OPTIONS", "timeout:2 attempts:1", 0);  // The default is 5 s, twice.
    const auto end =
        run_to_end({"getent", "ahosts", name}, 20s);  // With `use-vc`, it waits for ever.
    Lookup found{{}, end.error, false};
    std::istringstream lines(end.output);
    for (std::string line; std::getline(lines, line);) {
        auto address = line.substr(0, line.find(' '));
        const auto& known = found.addresses;
        if (std::find(known.begin(), known.end(), address) == known.end())
            found.addresses.push_back(std::move(address));
    }
    return found;
}

coord::Fallible prove_host(const std::string& name, std::chrono::seconds patience) {
    if (repeat_until(patience, [&] { return !ask_host_anew(name).addresses.empty(); })) return {};
    return coord::failure("programs on this host do not find " + name);
}

bool repeat_until(std::chrono::seconds patience, const std::function<bool()>& is_done) {
    const auto until = std::chrono::steady_clock::now() + patience;
    while (!is_done()) {
        if (std::chrono::steady_clock::now() >= until) return false;
        pause_for(200ms);
    }
    return true;
}

}  // namespace agent::cli
