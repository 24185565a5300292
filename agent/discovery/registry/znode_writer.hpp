#pragma once
// Writes this agent's znodes, and restores them if another client changes or removes them.
//
// Fed by:  Registrar, with paths that may have changed, and the states of the client's session.
// Read by: Registrar, which waits until a path is written.
// Thread:  agent.
// Holds:   a znode is written only if its content differs from the wanted one. At most one
//          operation per path and `in_flight_max` paths are in flight. All znodes are ephemeral and
//          belong to the current session; those of an earlier session are replaced. A new session
//          compares every path again, a new connection only those that were in flight.
//          Paths that do not fit into the session (coord::EphemeralRoom) wait for room.
// Errors:  none. Writes that the ensemble refuses are counted, logged and retried after a second.

#include "coord/base/async.hpp"
#include "coord/base/metrics.hpp"
#include "coord/client/client.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::registry {

// Returns how to create a missing parent. A service's znode disappears with its last instance.
coord::CreateMode parent_mode(std::string_view path);

// How an agent divides the room of its session. The rest is for a dozen znodes named after the node.
inline constexpr std::size_t services_session_percent = 85;
inline constexpr std::size_t progress_session_percent = 10;

struct ReconcilerOptions {
    std::size_t in_flight_max = 256;
    std::chrono::milliseconds retry_after{1000};
    // The znode that claims the node's name for this agent. Written first. Empty: none.
    std::string claim = {};
    std::size_t session_percent = 100;  // for all other paths together
};

// Another live agent with our node's name. It keeps the name as long as it lives.
struct Namesake {
    std::string id;
    std::string address;
};

class Reconciler {
public:
    // Returns the wanted content of the znode; empty if it should not exist.
    using Wanted = std::function<std::optional<std::string>(const std::string& path)>;
    // Called when an unwanted znode is certainly gone.
    using Gone = std::function<void(const std::string& path)>;

    Reconciler(boost::asio::io_context& io,
               coord::Client& client,
               ReconcilerOptions options,
               Wanted wanted,
               Gone gone);
    ~Reconciler();
    Reconciler(const Reconciler&) = delete;
    Reconciler& operator=(const Reconciler&) = delete;

    // The wanted content at `path` may have changed.
    void changed(const std::string& path);
    // The same, for a path that may have a znode from before this agent started.
    void restored(const std::string& path);
    // Reads every znode again, or one, and restores those that others removed or overwrote. Changes
    // reported by a watch are undone at once.
    void compare();
    void compare(const std::string& path);
    // Returns true once the content wanted at the time of the call is in the ensemble, and false
    // after `patience`; the write is still retried then.
    coord::Task<bool> reached(std::string path, std::chrono::milliseconds patience);

    void on_session_state(coord::SessionState state);
    void stop();
    // Writes `farewell` to the claim, and removes all our other znodes. Call it after stop().
    // Returns whether there were others.
    coord::Task<bool> withdraw(std::string farewell);

    [[nodiscard]] bool settled() const;
    // The paths that are not written for lack of room.
    [[nodiscard]] const std::set<std::string>& crowded_out() const;
    // The other agent that holds our name. Empty if the name is ours, or not claimed yet.
    [[nodiscard]] const std::optional<Namesake>& namesake() const;
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::registry
