#pragma once
// The engine for everything that many hosts do together. A server's agent places an order, the
// master gives the hosts their turns, and each host claims its turn before it acts.
//
// Fed by:  http, with new orders; the catalog and the bulletins; Master, whose duty the turns are.
// Read by: http, through board(); the performers.
// Thread:  agent. metrics() may be called from any thread.
// Holds:   orders are off unless the core keeps others from writing them: see why_off().

#include "agent/base/net/http_client.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/fleet/jobs/performer.hpp"
#include "agent/fleet/jobs/placement.hpp"
#include "coord/base/metrics.hpp"
#include "coord/base/tls_context.hpp"
#include "coord/client/client.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace agent::jobs {

class Board;
class OwnProgress;

struct OrdersOptions {
    std::string node;
    bool is_server = false;                  // this agent runs a server of the core
    std::function<bool()> is_guarded;        // whether access_control is "on"
    std::function<std::int64_t()> clock_ms;  // the core's, since 1970
    // For a plain member of a cluster: its certificate, and the servers that it was told of.
    std::optional<coord::TlsOptions> certificate = {};
    std::vector<std::string> servers = {};  // "10.0.0.1:2281"
};

class Orders {
public:
    Orders(coord::Client& client, const catalog::Catalog& catalog, OrdersOptions options);
    ~Orders();
    Orders(const Orders&) = delete;
    Orders& operator=(const Orders&) = delete;

    // Call it before start(). The performer must stay until stop().
    void add(const std::string& kind, Performer& performer);
    // Replaces what this host offers of one kind. It gets turns only for these.
    void offer(const std::string& kind, std::vector<Offer> offers);

    void start();
    void stop();
    void on_session_state(coord::SessionState state);
    void publish(const catalog::Publication& publication);
    void publish(const bulletins::Bulletins& bulletins);
    void begin(coord::Zxid fence);  // as the master
    void end();

    // Empty if orders are possible.
    [[nodiscard]] std::string why_off() const;
    // These two need a server's agent.
    coord::Task<Placed> place(Placement placement);
    coord::Task<Placed> cancel(Number number, std::string by, coord::Note note);
    [[nodiscard]] bool is_member() const;  // a plain one, with a certificate
    // For plain members: sends the request to a server's agent. Its `url` is only the target.
    coord::Task<std::variant<net::HttpReply, net::HttpFailure>> pass_on(net::HttpRequest request);
    // All orders, turns and offers. Null unless this agent runs a server.
    [[nodiscard]] Board* board() const;
    // Whether the host is revoked or forgotten. Its offers stay in the board for a while.
    [[nodiscard]] bool has_left(const std::string& host) const;
    // Whether this host carries out that order now.
    [[nodiscard]] bool is_performing(Number number) const;
    [[nodiscard]] OwnProgress& progress() const;

    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::jobs
