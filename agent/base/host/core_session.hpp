#pragma once
// This host's session with the core: kept for the next process, or closed when the host leaves.
//
// Fed by:  the client's states; Agent, at the end.
// Read by: DataDir, which keeps the session.
// Thread:  agent. Files are written on the disk thread, so that a slow one does not delay pings.
// Holds:   only a leader can end a session: without one it is left to its timeout.
// Fails:   a session that cannot be saved is logged; the services still run.

#include "agent/base/host/data_dir.hpp"
#include "agent/base/host/ending.hpp"
#include "coord/base/async.hpp"
#include "coord/base/executor.hpp"
#include "coord/client/client.hpp"

#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <string>
#include <vector>

namespace agent::host {

struct CoreSessionOptions {
    std::string owner;  // as DataDir::load_session()
    // Removes this host's services. Returns whether there were any.
    std::function<coord::Task<bool>()> withdraw;
    std::function<bool()> has_leader;
};

class CoreSession {
public:
    static constexpr bool has_no_problems = true;

    CoreSession(coord::Client& client,
                DataDir& data,
                coord::Executor& disk,
                CoreSessionOptions options);

    void start() { client_.start(); }
    void on_session_state(coord::SessionState state);
    // Joins the disk thread if the host leaves.
    coord::Task<void> stop(Ending ending);
    [[nodiscard]] std::vector<coord::Metric> metrics() const { return client_.metrics(); }

private:
    void leave_only_with_leader(bool had_leader);
    coord::Task<void> withdraw();

    coord::Client& client_;
    DataDir& data_;
    coord::Executor& disk_;
    const CoreSessionOptions options_;
    boost::asio::steady_timer leaderless_;
};

}  // namespace agent::host
