#pragma once
// The parts of a Server. Only the sources of Server include this.
//
// Fed by:  server.cpp, which connects them; server_connections.cpp, which admits clients.
// Thread:  coord. Only `status` is read by others.

#include "coord/base/fault.hpp"
#include "coord/base/keepalive_watch.hpp"
#include "coord/base/loop.hpp"
#include "coord/raft/node.hpp"
#include "coord/server/admitted_hosts.hpp"
#include "coord/server/connection.hpp"
#include "coord/server/fan_out_thread.hpp"
#include "coord/server/format_file.hpp"
#include "coord/server/live_figures.hpp"
#include "coord/server/member_lag.hpp"
#include "coord/server/member_orders.hpp"
#include "coord/server/member_upkeep.hpp"
#include "coord/server/server.hpp"
#include "coord/server/server_core.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <deque>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <unordered_set>

namespace coord {

struct Server::Parts : std::enable_shared_from_this<Server::Parts> {
    struct Listener {
        boost::asio::ip::tcp::acceptor acceptor;
        boost::asio::steady_timer retry;  // after a failed accept
        bool has_tls = false;
    };

    Parts(boost::asio::io_context& context, ServerOptions given);

    Application application();
    ServerCore::Surroundings core_surroundings();
    std::vector<std::unique_ptr<FanOutThread>> start_fan_out();
    MemberOrders::Surroundings order_surroundings();
    MemberUpkeep::Surroundings upkeep_surroundings();
    MemberLag::Surroundings lag_surroundings();
    void publish_status();
    void wake();
    void end_turn();
    template <class Conversations>
    std::size_t end_turns(const Conversations& of);

    void start();
    void start_node();
    void hand_over(std::function<void()> done);
    void stop();
    void accept(Listener& listener);
    void listen(const std::string& where, bool has_tls);
    void welcome(boost::asio::ip::tcp::socket socket, bool has_tls);
    Connection& admit(boost::asio::ip::tcp::socket socket,
                      const boost::asio::ip::tcp::endpoint& from,
                      std::string account,
                      bool has_tls);
    [[nodiscard]] bool has_room_for_handshake();
    void run_next_step(Connection::TurnQueue& queue);
    void forget(Connection& connection);
    void check_hosts();
    void watch_agent(Connection& agent, std::string name);
    void watch_peer(MemberId peer, KeepaliveWatch::Socket socket);
    void close_listeners();
    [[nodiscard]] std::vector<std::weak_ptr<Connection>> list_agents() const;
    void attend_to_waiting(RequestProcessor::Time now);
    void send_some_away();
    void send_agents_away_if_full(RequestProcessor::Time now);
    void tick();
    void check_disk();
    void tick_early();
    [[nodiscard]] KeptFormat format_now();
    void keep_format();

    boost::asio::io_context& io;
    const ServerOptions options;
    const bool is_new = !std::filesystem::exists(options.data_dir / "raft");
    std::string secret = options.hosts ? options.hosts->secret : "";  // see HostAdmission
    ServerCounters counters;
    Fault not_accepting{"coord.server", "accept_failing", Severity::problem};
    Fault disk_stuck{"coord.server", "disk_stuck", Severity::problem};
    bool was_disk_stuck = false;  // at the last tick
    const std::vector<std::unique_ptr<FanOutThread>> fan_out = start_fan_out();
    ServerCore core;
    RequestProcessor& processor = core.processor();
    AdmittedHosts hosts{options.hosts, processor.state()};
    Connection::Host host;
    KeepaliveWatch keepalive{io, std::chrono::milliseconds(50), std::chrono::milliseconds(100)};
    const std::unique_ptr<PeerLinks> links;  // null without peers
    Node node;
    LiveFigures figures;
    MemberOrders member_orders;
    MemberUpkeep member_upkeep;
    MemberLag member_lag;
    FormatFile format_file{options.data_dir / "raft" / "format"};
    bool knows_format = false;  // all entries that were in the log at the start have been applied
    boost::asio::steady_timer tick_timer;
    Loop reaping{io, "reap", {.every = options.reap_interval}, [this] { processor.reap(); }};
    boost::asio::steady_timer hand_over_timer;
    boost::asio::steady_timer readers_timer{io};
    boost::asio::steady_timer greetings_timer{io};
    // The TLS handshakes that have begun within the last second, and have no session yet.
    std::vector<std::pair<RequestProcessor::Time, std::weak_ptr<Connection>>> handshakes_begun;
    std::function<void()> handed_over;  // set during a handover
    std::optional<TlsContext> tls;      // set if there is a TLS port
    std::vector<Listener> listeners;
    LiveFigures::Connections connections;
    std::unordered_set<Connection*> of_other_hosts;  // these can use another server
    // The agents that this server last chose to send away because of its full disk.
    struct Leaving {
        DiskSpace space = DiskSpace::plenty;  // when they were chosen
        RequestProcessor::Time chosen;
        RequestProcessor::Time asked;  // when the leader was last asked for its list
        std::vector<std::weak_ptr<Connection>> agents;  // those that are still connected
    } leaving;
    std::unordered_map<std::string, std::size_t> per_account;
    bool running = false;
    bool awake = false;  // end_turn() is already posted
    // Conversations left for the next turn of the event loop. If thousands of clients watch a
    // znode, a change is sent to a few hundred per turn.
    std::deque<std::shared_ptr<Conversation>> backlog;
    std::vector<std::uint16_t> ports;
    // Guards `status`, which status() returns on any thread.
    mutable std::mutex status_mutex;
    ServerStatus status;
    std::string address;
};

}  // namespace coord
