#pragma once
// One client's connection: reads requests, writes replies in order, and enforces HTTP's limits.
//
// Fed by:  a listening socket of Server; the client's bytes.
// Read by: Server, which closes connections past their deadline.
// Thread:  http. The Workers send large bodies; the socket stays open until they are done.
// Holds:   one request at a time; pipelined requests wait in the socket. A header above
//          header_bytes_max gets 431, a body above body_bytes_max 413, malformed HTTP 400. Each
//          ends the connection. So does 429 for a request without room in ClientMemory.
// Fails:   any error ends the connection and is counted.

#include "coord/base/async.hpp"
#include "coord/base/metrics.hpp"
#include "http/server/client_memory.hpp"
#include "http/server/message.hpp"
#include "http/server/options.hpp"
#include "http/server/workers.hpp"

#include <boost/asio/generic/stream_protocol.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace http {

struct ConnectionCounters {
    ConnectionCounters() {
        metrics.add({coord::MetricKind::gauge, "roster_http_connections", "Open HTTP connections."},
                    [this] { return opened.value() - closed.value(); });
    }

    coord::MetricSet metrics;
    coord::Counter opened{metrics, "roster_http_connections_total", "HTTP connections accepted."};
    coord::Counter bad_requests{
        metrics, "roster_http_bad_requests_total", "Requests that were not valid HTTP."};
    coord::MetricFamily limits{metrics,
                               "roster_http_limits_hit_total",
                               "Connections closed or refused because of a limit, by limit.",
                               "limit"};
    coord::Counter refused{limits, "connections"};
    coord::Counter large_headers{limits, "header_bytes"};
    coord::Counter large_bodies{limits, "body_bytes"};
    coord::Counter timeouts{limits, "time"};  // idle, or too slow to send or receive
    coord::Counter crowded{limits, "clients_bytes"};
    coord::Counter closed;
};

struct ConnectionOptions {
    ServerLimits limits;
    std::size_t body_bytes_max = 0;
    Fields response_headers;  // added to every reply
    std::function<coord::Task<Response>(Request&)> answer;
    Workers* workers = nullptr;
};

class Connection : public std::enable_shared_from_this<Connection> {
public:
    using Socket = boost::asio::generic::stream_protocol::socket;
    using Clock = std::chrono::steady_clock;

    Connection(Socket socket,
               std::shared_ptr<const Principal> client,
               const ConnectionOptions& options,
               ClientMemory& memory,
               ConnectionCounters& counters);

    // Serves until the client disconnects or breaks a limit, or close() is called.
    coord::Task<void> run();
    void close();
    // Closes the connection if its deadline has passed.
    void close_if_late(Clock::time_point now);

private:
    struct Exchange;
    class Outgoing;

    coord::Task<bool> read_request(Exchange& exchange);
    coord::Task<bool> refuse_unreadable(Exchange& exchange, boost::system::error_code why);
    ClientMemory::Hold hold(const void* text,
                            std::size_t bytes,
                            ClientMemory::Text kind = ClientMemory::Text::refusable);
    coord::Task<bool> refuse_crowded(Exchange& exchange);
    coord::Task<bool> write(const Stream& stream);
    coord::Task<bool> write(const Pieces& pieces, bool is_chunked);
    coord::Task<bool> write(const Exchange& exchange, Response response);
    coord::Task<bool> send(Outgoing& outgoing);
    coord::Task<void> switch_protocols(Response response);
    coord::Task<void> linger();
    void allow(std::chrono::milliseconds time) { deadline_ = Clock::now() + time; }
    void watch_hangup(std::function<void()> gone);

    Socket socket_;
    const ConnectionOptions& options_;
    ClientMemory& memory_;
    ConnectionCounters& counters_;
    Clock::time_point deadline_ = Clock::time_point::max();
    std::function<void()> gone_;  // called when the client hangs up; often empty
    bool watching_ = false;
    bool is_lent_ = false;   // a worker may be writing to the socket
    bool is_local_ = false;  // a unix socket
    std::shared_ptr<const Principal> principal_;
    std::string account_;
};

}  // namespace http
