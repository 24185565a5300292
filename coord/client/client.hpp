#pragma once
// A ZooKeeper client: a session that survives lost connections, with an awaitable for each
// operation.
//
// Fed by:  Registrar, Catalog, the recipes; responses and watch events from the ensemble.
// Read by: callers that await an operation; the callbacks of `on_event` and `on_state`.
// Thread:  the one that runs `io`. All callbacks run on it.
// Holds:   responses complete in the order of the requests. An event is delivered before any
//          response that could reflect it. A request in flight when the connection breaks fails
//          with connection_loss; it is never retried automatically.
// Fails:   coord::Errc from the ensemble; bad_arguments for an invalid request, which is not sent;
//          connection_loss if the outcome is unknown, or if there was no connection for a whole
//          session timeout; session_expired if the session has ended or the client is closed. The
//          constructor throws std::invalid_argument for an invalid connection string,
//          std::runtime_error for certificates that cannot be used.

#include "coord/base/async.hpp"
#include "coord/base/metrics.hpp"
#include "coord/base/result.hpp"
#include "coord/client/claim.hpp"
#include "coord/client/client_options.hpp"
#include "coord/client/ephemeral_room.hpp"
#include "coord/proto/error.hpp"
#include "coord/proto/records.hpp"
#include "coord/proto/requests.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace coord {

class ClientSession;
class Subscription;

struct Created {
    std::string path;
    Stat stat;
};
struct ZnodeData {
    std::string data;
    Stat stat;
};
struct Children {
    std::vector<std::string> names;
    Stat stat;
};

struct CreateOp {
    std::string path;
    std::string data;
    CreateMode mode = CreateMode::persistent;
    std::vector<Acl> acl = {};  // empty: everyone has all permissions
};
struct RemoveOp {
    std::string path;
    std::int32_t version = -1;
};
struct SetDataOp {
    std::string path;
    std::string data;
    std::int32_t version = -1;
};
struct CheckOp {
    std::string path;
    std::int32_t version = -1;
};
using Op = std::variant<CreateOp, RemoveOp, SetDataOp, CheckOp>;

// The results of a multi: one error per operation. All are ok, or the failed one has its code and
// those after it have -2.
struct MultiResult {
    std::vector<Errc> errors;
    // For sets. For creates, only if the server sends it: ZooKeeper does so only for containers.
    std::vector<std::optional<Stat>> stats;
    std::vector<std::string> paths;          // for creates, with the sequence number; otherwise ""
    [[nodiscard]] Errc first_error() const;  // ok if all succeeded
};

class Client {
public:
    Client(boost::asio::io_context& io, ClientOptions options);
    ~Client();
    Client(const Client&) = delete;
    Client& operator=(const Client&) = delete;

    // Add callbacks before start(), so that they miss nothing. States are reported in order, and
    // session() is valid when `connected` is reported. A callback may close or destroy the client.
    void on_state(std::function<void(SessionState)> callback);
    // Adds a callback for every watch event of this session, and for every change that a
    // Subscription receives.
    void on_event(std::function<void(const WatcherEvent&)> callback);

    // Connects, and reconnects with backoff until close() or abandon().
    void start();
    // Ends the session, which removes its ephemerals, and closes the connection. Waits at most
    // `patience` for the server.
    Task<void> close(std::chrono::milliseconds patience);
    // Replaces the servers of `connect` for the next connection. Fails: Errc::bad_arguments.
    Result<void> set_servers(std::string_view connect);
    // The same, but they are tried in this order, from the first after each lost connection. If a
    // server closes the connection, the client first waits for a random time up to `spread`.
    Result<void> rank_servers(std::string_view connect, std::chrono::milliseconds spread);
    // Takes the session to `server`, one of those it has; if that fails, back to this one. Returns
    // false and stays if it is not connected, or if a request is in flight.
    bool move_to(std::string_view server);
    // The name or address of the server that it is connected to, without the port; empty: none.
    [[nodiscard]] std::string server() const;
    // Whether the last connection came from ClientOptions::dial.
    [[nodiscard]] bool is_dialled() const;
    // Reloads our certificate and the trusted authorities, if there are any.
    void reload_tls();
    // Connects to another server, if there is one, if this one has been silent for this time. After
    // two thirds of the session timeout, the client does that by itself.
    void leave_if_silent(std::chrono::milliseconds silence);
    // Closes the connection. The session stays open until it times out.
    void abandon();

    Task<Result<Created>> create(std::string path, std::string data, CreateMode mode);
    Task<Result<void>> remove(std::string path, std::int32_t version = -1);
    Task<Result<Stat>> exists(std::string path, bool watch = false);
    Task<Result<ZnodeData>> get_data(std::string path, bool watch = false);
    Task<Result<Stat>> set_data(std::string path, std::string data, std::int32_t version = -1);
    Task<Result<Children>> get_children(std::string path, bool watch = false);
    Task<Result<void>> sync(std::string path);
    Task<Result<MultiResult>> multi(std::vector<Op> ops);
    Task<Result<void>> add_watch(std::string path, WatchMode mode);
    // Sets a persistent recursive watch, and returns the changes that it would have reported since
    // `seen`. Returns nullopt if the server does not know them any more, or is Apache ZooKeeper.
    // The watch ends with the connection.
    Task<Result<std::optional<MissedChanges>>> resume_watch(std::string path, Zxid seen);
    // Reads many znodes, 128 in one request (multiRead, ZooKeeper >= 3.6), in the given order.
    Task<Result<std::vector<Result<ZnodeData>>>> get_data_of(std::vector<std::string> paths);
    // Lists the children of many znodes in the same way.
    Task<Result<std::vector<Result<std::vector<std::string>>>>>
    get_children_of(std::vector<std::string> paths);
    // Creates the missing parts of the path, and of the chroot, as persistent znodes. Succeeds if
    // the path exists.
    Task<Result<void>> ensure_path(std::string path);

    [[nodiscard]] SessionState state() const;
    // Valid after the first `connected`; {0} before.
    [[nodiscard]] SessionIdentity session() const;
    [[nodiscard]] std::chrono::milliseconds session_timeout() const;  // as negotiated
    // Returns this part of the room for the session's ephemerals. It has no limit with our own
    // servers, and before the first connection.
    [[nodiscard]] EphemeralRoom ephemeral_room(std::size_t percent) const;
    // When the last connection requested the session. The leader has received something from this
    // client after that.
    [[nodiscard]] std::chrono::steady_clock::time_point attached_after() const;
    // The newest zxid in any response or frame of changes of this session. Right after an awaited
    // operation, it is the zxid of its response. All events up to it have been delivered to
    // `on_event`.
    [[nodiscard]] Zxid last_zxid() const;
    [[nodiscard]] Claim& claim() { return claim_; }
    [[nodiscard]] EntryScreen* screen() const;  // may be null
    [[nodiscard]] boost::asio::io_context& io() const;
    // May be called from any thread.
    [[nodiscard]] std::vector<Metric> metrics() const;

private:
    friend class Subscription;

    std::shared_ptr<ClientSession> session_;
    Claim claim_;
};

}  // namespace coord
