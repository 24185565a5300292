#pragma once
// A host's part of orders: publishes what it offers, claims its turns, and reports on them.
//
// Fed by:  /roster/turns/<node>.
// Read by: the performers.
// Thread:  agent.
// Holds:   a performer begins only after the claim is committed, and a claim succeeds once. A turn
//          that an earlier process has claimed is resumed, never begun again. A host that has never
//          offered anything follows nothing.
// Fails:   reports are retried until they are committed, or their turn is removed.

#include "agent/fleet/jobs/performer.hpp"
#include "coord/base/metrics.hpp"
#include "coord/client/client.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::jobs {

struct InboxOptions {
    std::string node;
    std::function<bool()> is_ready;        // turns wait while this is false: call look() afterwards
    std::function<std::string()> why_off;  // turns are refused unless this is empty
};

class Inbox {
public:
    Inbox(coord::Client& client, InboxOptions options);
    ~Inbox();
    Inbox(const Inbox&) = delete;
    Inbox& operator=(const Inbox&) = delete;

    void add(const std::string& kind, Performer& performer);
    void offer(const std::string& kind, std::vector<Offer> offers);

    void start();
    void stop();
    void on_session_state(coord::SessionState state);
    void look();

    [[nodiscard]] bool is_performing(Number number) const;
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::jobs
