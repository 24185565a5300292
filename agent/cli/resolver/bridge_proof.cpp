// Tested by: tests/system/resolver_service_test.py
#include "agent/cli/resolver/bridge_proof.hpp"

#include "agent/base/bpf/kernel.hpp"
#include "agent/cli/resolver/container_dns.hpp"
#include "agent/cli/resolver/dns_lookup.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/system/error_code.hpp>

#include <chrono>
#include <cstdlib>
#include <fcntl.h>
#include <map>
#include <sched.h>
#include <string>
#include <vector>

namespace agent::cli {
namespace {

constexpr int bridge_tries_max = 3;  // One container may have a firewall of its own.
constexpr std::chrono::seconds bridge_patience{2};

// Keeps this thread in the network namespace of a process.
class EnteredNetwork {
public:
    explicit EnteredNetwork(const std::string& pid)
        : own_(open_network("thread-self")),
          // Entering our own namespace first proves that we may return.
          is_inside_(enter(own_) && enter(open_network(pid))) {}
    ~EnteredNetwork() {
        // Later requests for the agent must not go to a container.
        if (is_inside_ && !enter(own_)) std::abort();
    }
    EnteredNetwork(const EnteredNetwork&) = delete;
    EnteredNetwork& operator=(const EnteredNetwork&) = delete;

    [[nodiscard]] bool is_inside() const { return is_inside_; }

private:
    static bpf::Handle open_network(const std::string& pid) {
        return bpf::Handle(::open(("/proc/" + pid + "/ns/net").c_str(), O_RDONLY | O_CLOEXEC));
    }
    static bool enter(const bpf::Handle& network) {
        return network.is_open() && ::setns(network.get(), CLONE_NEWNET) == 0;
    }

    bpf::Handle own_;
    bool is_inside_;
};

// Returns the source address of queries to `server`; empty if there is no route. Sends nothing.
std::string find_query_source(const std::string& server) {
    boost::system::error_code error;
    const auto address = boost::asio::ip::make_address(server, error);
    if (error) return {};
    boost::asio::io_context io;
    boost::asio::ip::udp::socket socket(io);
    socket.connect({address, 53}, error);
    return error ? std::string() : socket.local_endpoint().address().to_string();
}

// Returns "over UDP (why)", or the same for TCP. Empty if both get a response.
std::string find_blocked_transport(const std::string& server, const std::string& name) {
    const auto type = parse_type("A");
    const auto udp = lookup({server, 53}, name, type, bridge_patience);
    if (!udp.value) return "over UDP (" + udp.error + ")";
    const auto tcp = lookup({server, 53}, name, type, bridge_patience, DnsTransport::tcp);
    return tcp.value ? std::string() : "over TCP (" + tcp.error + ")";
}

struct BridgeTries {
    int count = 0;
    std::string blocked;  // at the last try

    [[nodiscard]] bool is_decided() const {
        return count >= bridge_tries_max || (count > 0 && blocked.empty());
    }
};

}  // namespace

BridgeProof prove_bridges(ContainerEngine engine,
                          const std::vector<std::string>& pids,
                          const std::string& server,
                          const std::string& name) {
    const auto host = host_addresses();
    std::map<std::string, BridgeTries> bridges;
    for (const auto& pid : pids) {
        const EnteredNetwork network(pid);
        if (!network.is_inside()) continue;
        const auto bridge = find_bridge(engine, host, find_query_source(server));
        // In Podman's other networks, containers ask aardvark-dns, which runs on the host.
        const bool is_indirect = engine == ContainerEngine::podman && !bridge.ends_with("podman0");
        if (bridge.empty() || is_indirect) continue;
        auto& tries = bridges[bridge];
        if (tries.is_decided()) continue;
        tries.blocked = find_blocked_transport(server, name);
        ++tries.count;
    }
    for (const auto& [bridge, tries] : bridges) {
        if (tries.blocked.empty()) continue;
        return {true,
                "containers on " + bridge + " cannot reach the agent on " + server + ":53 " +
                    tries.blocked + ": " + advise_on_firewall(bridge, server)};
    }
    return {!bridges.empty(), {}};
}

std::string advise_on_firewall(const std::string& bridge, const std::string& server) {
    return "open port 53 (UDP and TCP) on each of the engine's bridges, as with 'ufw allow in on " +
           bridge + " to " + server +
           " port 53', or with 'firewall-cmd --permanent --zone=ZONE --add-service=dns' for the "
           "bridge's zone and 'firewall-cmd --reload'";
}

}  // namespace agent::cli
