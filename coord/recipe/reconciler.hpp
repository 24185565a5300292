#pragma once
// Keeps a client's ephemeral znodes as wanted, and restores them if another client changes or
// removes them.
//
// Fed by:  its owner, with paths that may have changed, and the states of the client's session.
// Thread:  the Client's.
// Holds:   a znode is written only if its content differs from the wanted one. At most one
//          operation per path and `in_flight_max` paths are in flight. All znodes are ephemeral and
//          belong to the current session; those of an earlier session are replaced. A new session
//          compares every path again, a new connection only those that were in flight.
//          Paths that do not fit into the session (EphemeralRoom) wait for room.
// Fails:   never. Writes that the ensemble refuses are counted, logged and retried after a second.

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

namespace coord {

struct ReconcilerOptions {
    std::size_t in_flight_max = 256;
    std::chrono::milliseconds retry_after{1000};
    std::size_t session_percent = 100;  // of the session's room, for all paths except the claim
    // Returns how to create the missing parent of a path.
    CreateMode (*parent_mode)(std::string_view path) = [](std::string_view) {
        return CreateMode::persistent;
    };
    std::string logger = "coord.recipe";
    // A znode that this client must hold before any of its Reconcilers writes another: see Claim.
    // Empty: none. Another client keeps it as long as it lives.
    std::string claim = {};
    // Called before each attempt. While it returns false, the claim is left alone even if it is free.
    std::function<bool()> may_claim = {};
    // Called at each attempt while another one holds the claim, with both contents.
    std::function<void(const std::string& mine, const std::string& theirs)> on_rival = {};
    std::function<void()> on_claimed = {};  // whenever the claim is found to be ours
    // Whether the parent of a path is probably missing. It is then created together with its
    // child, which saves two round trips. A wrong answer does no harm.
    std::function<bool(std::string_view path)> lacks_parent = {};
};

struct ReconcilerCounts {
    Gauge unsettled;  // paths with a change that is not written yet
    Counter writes;
    Counter refusals;
    Counter takeovers;  // znodes of another session that were replaced
};

class Reconciler {
public:
    // Returns the wanted content of the znode; empty if it should not exist.
    using Wanted = std::function<std::optional<std::string>(const std::string& path)>;
    // Called when an unwanted znode is certainly gone.
    using Gone = std::function<void(const std::string& path)>;

    Reconciler(boost::asio::io_context& io,
               Client& client,
               ReconcilerOptions options,
               Wanted wanted,
               Gone gone);
    ~Reconciler();
    Reconciler(const Reconciler&) = delete;
    Reconciler& operator=(const Reconciler&) = delete;

    // The wanted content at `path` may have changed.
    void changed(const std::string& path);
    // The same, for a path that may have a znode from before this process started.
    void restored(const std::string& path);
    // Reads every znode again, or one, and restores those that others removed or overwrote. Changes
    // reported by a watch are undone at once.
    void compare();
    void compare(const std::string& path);
    // Returns true once the content wanted at the time of the call is in the ensemble, and false
    // after `patience`; the write is still retried then.
    Task<bool> reached(std::string path, std::chrono::milliseconds patience);

    void on_session_state(SessionState state);
    void stop();
    // Writes `farewell` to the claim, and removes all our other znodes. Call it after stop().
    // Returns whether there were others.
    Task<bool> withdraw(std::string farewell);

    [[nodiscard]] bool settled() const;
    // Returns false if that has not happened within `patience`.
    Task<bool> await_settled(std::chrono::milliseconds patience);
    // The paths that are not written for lack of room.
    [[nodiscard]] const std::set<std::string>& crowded_out() const;
    // Says why a znode is not written, until it is; empty if none was refused.
    [[nodiscard]] std::string find_refusal() const;
    // Callable from any thread.
    [[nodiscard]] const ReconcilerCounts& counts() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace coord
