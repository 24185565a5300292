// Accepts, admits and sends away the clients of a Server.
#include "coord/base/log.hpp"
#include "coord/server/client_port.hpp"
#include "coord/server/server_parts.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/ssl/context.hpp>

#include <algorithm>
#include <cassert>

namespace coord {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds accept_retry{100};
constexpr int accepted_at_once_max = 64;
// At each half tick. The other servers must not get all clients at once.
constexpr std::size_t sent_away_max = 500;
// An agent that returns to a server with a full disk may have no other one.
constexpr std::chrono::minutes between_sendings_away{1};
constexpr std::chrono::seconds between_questions{2};  // to the leader, whether the others have room
// More handshakes at a time would only delay those that have begun, until their clients give up.
constexpr std::size_t handshakes_max = 64;
constexpr std::chrono::milliseconds handshake_room_pause{2};
// A server is behind if a client has waited so long for its turn to connect.
constexpr std::chrono::seconds long_wait{1};
// Before a stop:
constexpr std::size_t few_agents = 50;
constexpr std::chrono::microseconds between_departures{4000};
constexpr std::chrono::microseconds departures_within = std::chrono::seconds(10);

// The oldest may never get a turn, so they are forgotten when their deadline has closed them.
void put_newest_first(Connection::TurnQueue& queue) {
    while (queue.waiting.size() > 1 && queue.waiting.front().expired()) queue.waiting.pop_front();
    queue.waiting.push_front(queue.waiting.back());
    queue.waiting.pop_back();
}

// A handshake takes as long as several turns of other clients. Those clients and the log must
// not wait for one in every turn.
bool is_time_to_greet(Connection::Host& host) {
    constexpr std::size_t passed_max = 4;
    const bool others_wait = !host.busy.waiting.empty() || !host.readers.waiting.empty();
    if (others_wait && host.turns_without_greeting++ < passed_max) return false;
    host.turns_without_greeting = 0;
    return true;
}

}  // namespace

void Server::Parts::listen(const std::string& where, bool has_tls) {
    listeners.push_back({listen_on(io, where), asio::steady_timer(io), has_tls});
    listeners.back().acceptor.non_blocking(true);
    ports.push_back(listeners.back().acceptor.local_endpoint().port());
}

void Server::Parts::accept(Listener& listener) {
    listener.acceptor.async_accept(
        [weak = weak_from_this(), &listener](const Error& error, tcp::socket socket) {
            const auto self = weak.lock();
            if (!self || !self->running || !listener.acceptor.is_open()) return;
            if (!error) {
                self->welcome(std::move(socket), listener.has_tls);
                // Handshakes make the turns long, and clients must not grow old in the kernel's queue.
                Error none_left;
                for (int i = 1; listener.has_tls && !none_left && i < accepted_at_once_max; ++i) {
                    auto next = listener.acceptor.accept(none_left);
                    if (!none_left) self->welcome(std::move(next), true);
                }
                self->accept(listener);
                return;
            }
            // Usually, there are no file descriptors left. Retrying at once would busy-loop.
            self->counters.accept_failures.add();
            self->not_accepting.raise("the core cannot accept connections: " + error.message(),
                                      std::chrono::seconds(10));
            listener.retry.expires_after(accept_retry);
            listener.retry.async_wait([weak, &listener](const Error& cancelled) {
                const auto again = weak.lock();
                if (!cancelled && again && again->running) again->accept(listener);
            });
        });
}

void Server::Parts::welcome(tcp::socket socket, bool has_tls) {
    Error error;
    const auto from_where = socket.remote_endpoint(error);
    if (error) return;  // The client is already gone.
    const auto remote = unmapped(from_where);
    if (connections.size() >= options.connections_max) {
        counters.refused_total.add();
        return;
    }
    if (member_lag.is_late() && !remote.address().is_loopback()) {
        counters.refused_late.add();
        return;
    }
    auto account = remote.address().is_loopback() && options.find_account
                       ? options.find_account(socket.native_handle())
                       : remote.address().to_string();
    const auto count = per_account.find(account);
    if (options.connections_per_address_max != 0 && count != per_account.end() &&
        count->second >= options.connections_per_address_max) {
        counters.refused_address.add();
        return;
    }
    // Identify the client now: the kernel cannot once the client has closed the connection. With
    // TLS, its certificate decides later.
    auto rights = options.find_rights && !has_tls
                      ? options.find_rights(socket.native_handle(), nullptr)
                      : ClientRights();
    admit(std::move(socket), remote, std::move(account), has_tls).rights = std::move(rights);
}

Connection& Server::Parts::admit(tcp::socket socket,
                                 const tcp::endpoint& from,
                                 std::string account,
                                 bool has_tls) {
    ++per_account[account];
    counters.connections.add();
    auto channel = has_tls ? std::make_unique<TlsChannel>(tls->current()->native_handle(),
                                                          socket.native_handle())
                           : nullptr;
    const auto connection =
        std::make_shared<Connection>(host, std::move(socket), std::move(channel));
    connection->address = format(from);
    connection->account = std::move(account);
    connection->figures.established_ms = options.wall_clock_ms();
    connection->command.ids.push_back({"ip", from.address().to_string()});
    connections.emplace(connection.get(), connection);
    if (!from.address().is_loopback()) of_other_hosts.insert(connection.get());
    counters.open_connections.set(connections.size());
    connection->start();
    return *connection;
}

// Executes one step of one connection per turn of the event loop. Many at once would delay other
// clients and a leader's heartbeats.
void Server::Parts::run_next_step(Connection::TurnQueue& queue) {
    const auto step = [weak = weak_from_this(), &queue] {
        const auto self = weak.lock();
        if (!self || !self->running) return;
        const bool greets = &queue == &self->host.greetings;
        if (greets && !is_time_to_greet(self->host)) return self->run_next_step(queue);
        if (queue.is_newest_first) put_newest_first(queue);
        const auto connection = queue.waiting.front().lock();
        if (connection) ((*connection).*queue.step)();
        if (greets) self->handshakes_begun.emplace_back(Clock::now(), connection);
        queue.waiting.pop_front();
        if (!queue.waiting.empty()) self->run_next_step(queue);
    };
    if (&queue == &host.greetings && !has_room_for_handshake()) {
        greetings_timer.expires_after(handshake_room_pause);
        return greetings_timer.async_wait([weak = weak_from_this(), &queue](const Error&) {
            const auto self = weak.lock();
            if (self && self->running) self->run_next_step(queue);
        });
    }
    const auto pause = processor.pause_for_readers();
    if (&queue != &host.readers || pause.count() == 0) return asio::post(io, step);
    readers_timer.expires_after(pause);
    readers_timer.async_wait([step](const Error&) { step(); });
}

// Only those count that wait for this server, so a stranger who stalls takes no room. None counts for
// long, because a client may need no session, or report its own while the log is stuck.
bool Server::Parts::has_room_for_handshake() {
    std::size_t waiting = 0;
    std::erase_if(handshakes_begun, [&, now = Clock::now()](const auto& begun) {
        const auto client = begun.second.lock();
        if (!client || client->phase == Phase::open || now - begun.first > long_wait) return true;
        if (client->waits_since()) ++waiting;
        return false;
    });
    return waiting < handshakes_max;
}

void Server::Parts::attend_to_waiting(RequestProcessor::Time now) {
    for (const auto* queue : {&host.readers, &host.busy}) {
        for (const auto& weak : queue->waiting)
            if (const auto client = weak.lock()) processor.keep_waiting(*client, now);
    }
    // It has every connection of the last seconds.
    std::vector<std::shared_ptr<Connection>> late;
    for (const auto& [deadline, weak] : host.deadlines) {
        auto client = weak.lock();
        if (client && now - client->waits_since().value_or(now) > long_wait)
            late.push_back(std::move(client));
    }
    if (!late.empty()) processor.note_behind(options.tick / 2);
    if (processor.is_serving() || !options.has_authority()) return;
    // An agent waits long for a server that has completed TLS, though another one may serve it.
    for (const auto& client : late)
        if (of_other_hosts.contains(client.get())) client->close();
}

void Server::Parts::watch_agent(Connection& agent, std::string name) {
    if (!options.on_silence || !of_other_hosts.contains(&agent)) return;
    const auto socket = [weak = std::weak_ptr(agent.self())] {
        const auto connection = weak.lock();
        return connection ? connection->descriptor() : -1;
    };
    keepalive.add(socket, [this, host_name = std::move(name)](const Keepalive& now) {
        if (now.event == Keepalive::Event::fell_silent)
            options.on_silence({host_name, 0, now.unanswered});
        else if (now.event != Keepalive::Event::stays_silent)
            options.on_silence({host_name, 0, {}, now.event == Keepalive::Event::closed});
    });
}

// A silent link closes by itself after seconds, so only a new one is a sign of life.
void Server::Parts::watch_peer(MemberId peer, KeepaliveWatch::Socket socket) {
    if (!options.on_silence) return;
    options.on_silence({"", number(peer)});
    keepalive.add(std::move(socket), [this, peer](const Keepalive& now) {
        if (now.event == Keepalive::Event::fell_silent)
            options.on_silence({"", number(peer), now.unanswered});
        else if (now.event == Keepalive::Event::answers_again)
            options.on_silence({"", number(peer)});
    });
}

void Server::Parts::close_listeners() {
    for (auto& listener : listeners) {
        Error ignored;
        listener.acceptor.close(ignored);
        listener.retry.cancel();
    }
}

// Clients with feeds are Roster's agents and commands, which resume their sessions elsewhere. Any other
// client may know only this server.
std::vector<std::weak_ptr<Connection>> Server::Parts::list_agents() const {
    std::vector<std::weak_ptr<Connection>> agents;
    for (auto* const connection : of_other_hosts)
        if (connection->has_feeds) agents.emplace_back(connections.at(connection));
    return agents;
}

Task<void> Server::send_agents_away() {
    const auto parts = parts_;
    const auto agents = parts->list_agents();
    const auto linked = std::ranges::count_if(parts->node.members(), &MemberStatus::connected);
    if (agents.size() <= few_agents || linked < 2 || !parts->processor.is_serving()) co_return;
    logger("coord.server").info("agents are sent to other servers agents={}", agents.size());
    parts->close_listeners();
    const auto pause = std::min(between_departures, departures_within / std::ssize(agents));
    asio::steady_timer next(parts->io, Clock::now());
    for (const auto& weak : agents) {
        if (const auto agent = weak.lock()) agent->close();
        next.expires_at(next.expiry() + pause);
        if (next.expiry() > Clock::now()) co_await next.async_wait(use_tuple);
    }
}

void Server::Parts::forget(Connection& connection) {
    const auto count = per_account.find(connection.account);
    assert(count != per_account.end());
    if (--count->second == 0) per_account.erase(count);
    of_other_hosts.erase(&connection);
    connections.erase(&connection);  // Pending callbacks may keep it alive a little longer.
    counters.open_connections.set(connections.size());
}

// Disconnects hosts that are no longer admitted.
void Server::Parts::check_hosts() {
    if (!hosts.has_changed()) return;
    std::vector<std::shared_ptr<Connection>> all;
    for (const auto& [key, connection] : connections) all.push_back(connection);
    for (const auto& connection : all) connection->check_admission();
    hosts.cut_http_clients();
}

void Server::Parts::send_some_away() {
    for (std::size_t sent = 0; sent < sent_away_max && !of_other_hosts.empty(); ++sent) {
        counters.dropped_late.add();
        (*of_other_hosts.begin())->close();
    }
}

void Server::Parts::send_agents_away_if_full(RequestProcessor::Time now) {
    const auto space = node.disk_space();
    if (space == DiskSpace::plenty) {
        leaving = {};
        return;
    }
    for (std::size_t sent = 0; sent < sent_away_max && !leaving.agents.empty(); ++sent) {
        if (const auto agent = leaving.agents.back().lock()) {
            counters.dropped_late.add();
            agent->close();
        }
        leaving.agents.pop_back();
    }
    if (space <= leaving.space && now - leaving.chosen < between_sendings_away) return;
    if (now - leaving.asked < between_questions) return;
    leaving.asked = now;
    member_orders.ask({}, now, [this, space, now](const MembershipAnswer& list) {
        if (!running || leaving.asked != now || !others_have_room(node.id(), list)) return;
        leaving = {space, now, now, list_agents()};
        if (leaving.agents.empty()) return;
        logger("coord.server")
            .warn("disk is full, agents are sent to other servers agents={}",
                  leaving.agents.size());
    });
}

}  // namespace coord
