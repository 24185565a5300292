#pragma once
// The engine for everything that many hosts do together. A server's agent places an order, the
// master gives the hosts their turns, and each host claims its turn before it acts.
//
// Fed by:  http, with new orders; the catalog and the bulletins; Master, whose duty the turns are.
// Read by: http, through board(); the performers.
// Thread:  agent. metrics() may be called from any thread.
// Holds:   orders are off unless the core keeps others from writing them: see why_off().

#include "agent/catalog/catalog.hpp"
#include "agent/orders/performer.hpp"
#include "agent/orders/placement.hpp"
#include "agent/overview/bulletins.hpp"
#include "coord/base/metrics.hpp"
#include "coord/client/client.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::orders {

class Board;
class OwnProgress;

struct OrdersOptions {
    std::string node;
    bool is_server = false;                  // this agent runs a server of the core
    bool is_member = false;                  // it has joined a cluster, and has its certificate
    std::function<bool()> is_guarded;        // whether access_control is "on"
    std::function<std::int64_t()> clock_ms;  // the core's, since 1970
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
    void publish(const overview::Bulletins& bulletins);
    void begin(coord::Zxid fence);  // as the master
    void end();

    // Empty if orders are possible.
    [[nodiscard]] std::string why_off() const;
    // These two need a server's agent.
    coord::Task<Placed> place(Placement placement);
    coord::Task<Placed> cancel(Number number, std::string by, coord::Note note);
    // All orders, turns and offers. Null unless this agent runs a server.
    [[nodiscard]] Board* board() const;
    // Whether this host carries out that order now.
    [[nodiscard]] bool is_performing(Number number) const;
    [[nodiscard]] OwnProgress& progress() const;

    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::orders
