#pragma once
// The HTTP face: Consul's v1 API over Beast, on a thread of its own.
//
// Fed by:  HTTP clients; Catalog's and KvStore's publications, posted from the agent thread.
// Read by: HTTP clients.
// Thread:  http: one thread that it starts, which owns all state here; see also Workers and
//          TlsThreads. publish() may be called from
//          the agent thread. Writes run on the agent thread, where Registrar and KvStore live.
// Holds:   no lookup waits for coord: reads are answered from the views here. A blocking query is
//          woken only when its own filtered result changes.
// Fails:   the constructor throws std::runtime_error with one line, such as "port in use".

#include "agent/cluster/keys/kv.hpp"
#include "coord/base/established_tls.hpp"
#include "http/agent_parts.hpp"
#include "http/server/module_server.hpp"
#include "http/server/options.hpp"

#include <cstdint>
#include <memory>
#include <vector>

namespace agent::bulletins {
struct Bulletins;
}
namespace agent::consul {
struct ConsulPublication;
}
namespace agent::expectations {
struct Expectations;
}
namespace agent::gate {
struct PlannedWork;
}
namespace agent::journal {
struct News;
}
namespace agent::rights {
struct AclTable;
}
namespace agent::overview {
struct OwnState;
}

namespace http {

class Server {
public:
    static constexpr bool raises_faults = true;

    Server(ServerOptions options, AgentParts behind);  // binds
    ~Server();
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    // Call it before start(). Returns a line for each address on which it cannot listen.
    std::vector<std::string> add(const ModuleListeners& listeners);
    void start();  // starts the thread
    void stop();   // stops answering and joins the thread
    // Serves a host of the cluster that the core's TLS port has accepted. Call it on the agent thread.
    void serve(const std::shared_ptr<coord::EstablishedTls>& client);
    void publish(const std::shared_ptr<const agent::catalog::Publication>& publication);
    void publish(const std::shared_ptr<const agent::keys::KvPublication>& publication);
    void publish(const std::shared_ptr<const agent::bulletins::Bulletins>& bulletins);
    void publish(const std::shared_ptr<const agent::expectations::Expectations>& expectations);
    void publish(const std::shared_ptr<const agent::overview::OwnState>& own);
    void publish(const std::shared_ptr<const agent::gate::PlannedWork>& planned);
    void publish(const std::shared_ptr<const agent::journal::News>& news);
    void publish(const std::shared_ptr<const agent::rights::Permissions>& permissions);
    void publish(const std::shared_ptr<const agent::rights::AclTable>& tokens);
    void publish(const std::shared_ptr<const agent::consul::ConsulPublication>& publication);

    // The bound TCP ports, in the order of HttpConfig::listen; 0 for a unix socket.
    [[nodiscard]] std::vector<std::uint16_t> ports() const;
    // Without the metrics in ServerOptions, which /metrics shows as well.
    [[nodiscard]] std::vector<coord::Metric> own_metrics() const;
    // Those of its certificate. Callable from any thread until stop().
    [[nodiscard]] std::vector<coord::Metric> tls_metrics() const;

private:
    struct Parts;
    std::unique_ptr<Parts> parts_;
};

}  // namespace http
