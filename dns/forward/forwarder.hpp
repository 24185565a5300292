#pragma once
// Resolves names outside our zones through upstream servers. Runs the loop of the forward thread,
// and is the only user of c-ares.
//
// Fed by:  UdpWorker and TcpListener, each through its own ForwardQueue; upstream servers.
// Read by: UdpWorker and TcpListener, through ForwardSource; Server (metrics).
// Thread:  run() has its own thread. Everything else can be called on any thread.
// Holds:   no other thread waits for it. If it stalls, its queues fill up and new queries get
//          SERVFAIL. After an unexpected error it restarts and loses only the queries in progress.
//          Each message to an upstream has its own socket and port (RFC 5452 §9.2).
// Fails:   the constructor throws std::system_error. If no server answers, the client gets
//          SERVFAIL.

#include "coord/base/metrics.hpp"
#include "dns/answering/forwarded_query.hpp"
#include "dns/answering/responder.hpp"
#include "dns/forward/forward_rules.hpp"
#include "dns/forward/pending_queries.hpp"

#include <memory>
#include <vector>

namespace dns {

struct ForwarderOptions {
    ForwardRules rules;
    ForwardCacheLimits cache = {};
    PendingLimits pending = {};
    ForwardQueue* gaps = nullptr;  // for CNAMEs that lead to a name that the agent does not follow
};

// Returns the DNS servers of the system's configuration.
std::vector<ServerAddress> system_servers();

class Forwarder {
public:
    Forwarder(ForwarderOptions options, ForwardInbox& inbox, const Responder& responder);
    ~Forwarder();
    Forwarder(const Forwarder&) = delete;
    Forwarder& operator=(const Forwarder&) = delete;

    void run();  // until request_stop()
    void request_stop();
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace dns
