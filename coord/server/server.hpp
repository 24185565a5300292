#pragma once
// The embedded core: a ZooKeeper server backed by the replicated tree.
//
// Fed by:  client connections (ZooKeeper's protocol), and the raft Node's committed entries.
// Read by: its clients; main, for metrics and status.
// Thread:  coord, which runs `io`. metrics() and status() may be called from any thread.
// Fails:   the constructor and start() throw std::runtime_error with one line that tells the
//          operator what to do (port in use, directory in use, damaged log).

#include "coord/base/async.hpp"
#include "coord/base/membership.hpp"
#include "coord/base/metrics.hpp"
#include "coord/base/result.hpp"
#include "coord/base/saved_snapshot.hpp"
#include "coord/raft/configuration.hpp"
#include "coord/raft/node.hpp"
#include "coord/server/server_options.hpp"

#include <boost/asio/io_context.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace coord {

struct ServerStatus {
    bool serving = false;
    // The leader's address for clients, or for other servers in an ensemble. Empty without a
    // leader.
    std::string leader;
    std::vector<std::string> peers;  // the voters' addresses of the same kind
    std::int64_t last_zxid = 0;
    bool read_only = false;  // serving only clients that accept read-only mode
    Role role = Role::follower;
    MemberId self{};
    std::vector<MemberStatus> members = {};  // about a second old; empty for a single server
};

class Server {
public:
    Server(boost::asio::io_context& io, ServerOptions options);
    ~Server();
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    // Binds the sockets, then replays the log. Clients are served after that.
    void start();
    // Closes listeners and connections, then syncs and closes the log. Sessions survive.
    void stop();
    // Refuses new clients, and closes the connections of other hosts' agents one by one, so that they
    // do not reach the other servers all at once. It takes ten seconds at most, and no time with few
    // agents. Spawn this on the coord thread's io_context, before stop().
    Task<void> send_agents_away();
    // Transfers leadership, if this server is the leader, to avoid an election. Call it before
    // stop(). Calls `done` when there is another leader, or after a timeout.
    void hand_over(std::function<void()> done);

    // Opens a connection for this process's own agent. Connection limits do not apply to it.
    // Returns the client's socket, or -1 if there are no file descriptors left. Call this on any
    // thread.
    [[nodiscard]] int dial();

    // Reloads the certificate, key and authorities of the TLS port.
    void reload_tls();

    // Call this on the leader's coord thread; see Node::change_members.
    void change_members(const MemberChange& change, std::function<void(Result<void>)> done);
    // Executes an operator's order on any server: followers forward it to the leader. Spawn this on
    // the coord thread's io_context.
    Task<MembershipAnswer> order(MembershipOrder order);
    // Asks the leader, and returns why the cluster cannot count on this server now, or nothing.
    // Spawn this on the coord thread's io_context.
    Task<std::string> ask_for_lack();
    // See StateMachine::count_sessions. Call this on the coord thread.
    [[nodiscard]] std::map<std::uint64_t, std::size_t> count_sessions(std::string_view below) const;
    // Saves everything applied on this server so far. Fails: std::errc::io_error and the like.
    Task<Result<SavedSnapshot>> save_snapshot();
    // The same, once this server has applied all that the leader has now. Fails with
    // resource_unavailable_try_again if there is no leader, or if that takes more than two seconds.
    Task<Result<SavedSnapshot>> save_current_snapshot();

    // The ports actually bound, in the order of ServerOptions::listen, then of tls_listen.
    [[nodiscard]] std::vector<std::uint16_t> ports() const;
    [[nodiscard]] std::vector<Metric> metrics() const;
    [[nodiscard]] ServerStatus status() const;
    // Tells the operator what this server needs to become a member; empty for a member. Call this
    // on any thread.
    [[nodiscard]] std::string waits_for() const;
    // Servers waiting to be added to this cluster. Call this on any thread.
    [[nodiscard]] std::vector<Member> waiting_servers() const;

private:
    struct Parts;
    std::shared_ptr<Parts> parts_;  // pending callbacks may outlive the server by a turn
};

}  // namespace coord
