#pragma once
// The DNS server: UDP workers, TCP listeners and the table from which they answer.
//
// Fed by:  Catalog, DynamicNames and the prepared queries, through their publications.
// Read by: DNS clients.
// Thread:  publish() compiles on the agent thread; what is large, in slices with pauses. Each UDP
//          worker has its own thread; TCP has one.
// Holds:   answers never wait, because workers read an RCU table. Until the catalog has synced
//          once, every answer in our zones is SERVFAIL.
// Fails:   the constructor throws std::runtime_error with one line, for example if a port is in use
//          or a certificate cannot be read.

#include "agent/base/config/settings/dns.hpp"
#include "agent/base/net/kept_sockets.hpp"
#include "agent/consul/records.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/connections/virtual_names.hpp"
#include "agent/discovery/dns_updates/names.hpp"
#include "agent/discovery/dns_updates/store.hpp"
#include "coord/base/metrics.hpp"

#include <boost/asio/io_context.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::catalog {
class LookupTimes;
}
namespace agent::following {
class Following;
}

namespace dns {

// The agent's side of DNS UPDATE.
struct UpdateBackend {
    agent::dns_updates::DynamicEntries& entries;
    std::function<std::int64_t()> clock_ms;  // milliseconds since 1970
};

struct ServerOptions {
    agent::config::DnsConfig config;
    std::string domain;        // "roster.internal"
    std::string datacenter;    // "dc1"
    std::string zone = {};     // this agent's availability zone; empty: none
    std::string node;          // this agent's node: the target of ns.<domain>
    std::string address;       // of ns.<domain> until the catalog has the node
    std::string version = {};  // for CH TXT version.bind
    std::function<std::uint32_t()> unix_seconds = {};  // for cookies; empty: the time is always 0
    // The thread that publishes; `updates` and `following` need it. Null: a large publication is
    // compiled at once, not in slices.
    boost::asio::io_context* agent_io = nullptr;
    std::optional<UpdateBackend> updates = {};  // If set, the server also waits for dynamic names.
    // Returns the transaction whose state all publications so far show exactly; nothing while more
    // are pending. If empty, each publication has its own value.
    std::function<std::optional<agent::CatalogIndex>()> exact_at = {};
    // Keeps the sockets open during a restart. Null: they are closed.
    agent::net::KeptSockets* sockets = nullptr;
    // Where the names come from that the catalog does not follow. Null: the catalog has everything.
    agent::following::Following* following = nullptr;
    // Waits for a virtual name that is missing: see NameWaits. Empty: there are no virtual names.
    std::function<coord::Task<bool>(std::string service)> know_virtual = {};
    agent::catalog::LookupTimes* lookups = nullptr;  // null: lookups are not noted
};

class Server {
public:
    static constexpr bool raises_faults = true;

    explicit Server(ServerOptions options);  // binds
    ~Server();
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    // Starts to receive queries over UDP, before start(). A query waits until its name is
    // published, at most until start(). Optional.
    void receive();
    // Publishes the last known state. Call this before start().
    void restore(const std::shared_ptr<const agent::catalog::Publication>& catalog,
                 const std::shared_ptr<const agent::dns_updates::DynamicPublication>& names);
    void start();
    // Joins the threads. Queries that kept sockets have already received are still answered.
    void stop();
    // Reloads a changed certificate now. It is also checked every second.
    void reload();
    void publish(const std::shared_ptr<const agent::catalog::Publication>& publication);
    void publish(const std::shared_ptr<const agent::dns_updates::DynamicPublication>& publication);
    void publish(const std::shared_ptr<const agent::consul::ConsulPublication>& publication);
    void publish(const agent::connections::VirtualNames& names);
    // Returns the address that this host's programs get for <service>.virtual. Any thread.
    [[nodiscard]] std::optional<agent::net::Ipv4> find_virtual(std::string_view service) const;
    // Calls `told` when all publications are in the answers, usually at once. With DNS UPDATE, it
    // also waits for the first publication of those names. Replaces an earlier call.
    void when_compiled(std::function<void()> told);

    // The bound ports. ports() has those of DnsConfig::listen, then of DnsConfig::one_listen.
    [[nodiscard]] std::vector<std::uint16_t> ports() const;
    [[nodiscard]] std::vector<std::uint16_t> tls_ports() const;
    // Can be called on any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct Parts;
    std::unique_ptr<Parts> parts_;
};

}  // namespace dns
