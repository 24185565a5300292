#include "coord/server/server.hpp"

#include "coord/base/log.hpp"
#include "coord/server/client_port.hpp"
#include "coord/server/membership.hpp"
#include "coord/server/server_parts.hpp"

#include <boost/asio/async_result.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <array>
#include <cassert>
#include <iterator>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>
#include <utility>

namespace coord {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using Time = RequestProcessor::Time;

constexpr char secret_type = 'K';
// Since this format version, servers connect to each other from their own address; see
// PeerLinks::trust_sources.
constexpr std::int32_t source_address_format = 3;

// The number of quotas with metrics. This also limits the search for them.
constexpr std::size_t quota_metrics_max = 1000;

Time steady_now() { return std::chrono::steady_clock::now(); }

std::int64_t machine_clock_ms() {
    timespec now{};
    clock_gettime(CLOCK_REALTIME, &now);
    return std::int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000;
}

ServerOptions complete(ServerOptions options) {
    if (!options.wall_clock_ms) options.wall_clock_ms = machine_clock_ms;
    if (options.fan_out_threads == 0) options.fan_out_threads = FanOutThread::usual_count();
    return options;
}

std::unique_ptr<PeerLinks> peer_links(asio::io_context& io,
                                      const ServerOptions& options,
                                      decltype(PeerLinksOptions::on_link) on_link) {
    if (!options.peers) return nullptr;
    auto peers = *options.peers;
    peers.on_link = std::move(on_link);
    peers.snapshots = options.data_dir / "raft" / "snapshots";
    return std::make_unique<PeerLinks>(io, std::move(peers));
}

NodeOptions node_options(const ServerOptions& options, PeerLinks* links) {
    NodeOptions node;
    node.transport = links != nullptr ? links : options.transport;
    node.address = links != nullptr ? links->address() : options.peer_address;
    node.heartbeat = options.heartbeat;
    node.election_timeout =
        links != nullptr ? options.peers->election_timeout : options.election_timeout;
    node.data_dir = options.data_dir;
    node.snapshot_log_bytes = options.snapshot_log_bytes;
    node.trailing_entries = options.trailing_entries;
    return node;
}

constexpr std::chrono::seconds hand_over_max{1};

// Turns a function with a callback into an awaitable.
template <class T, class Start>
Task<T> awaited(Start start) {
    co_return co_await asio::async_initiate<decltype(asio::use_awaitable), void(T)>(
        [&start](auto handler) {
            auto shared = std::make_shared<decltype(handler)>(std::move(handler));
            start([shared](T value) { std::move (*shared)(std::move(value)); });
        },
        asio::use_awaitable);
}

}  // namespace

Server::Parts::Parts(asio::io_context& context, ServerOptions given)
    : io(context),
      options(complete(std::move(given))),
      core(options, counters, core_surroundings()),
      host{options,
           counters,
           processor,
           [this](const Connection& asking, std::string_view word) {
               return answer_four_letter_word(
                   word, figures.sources(asking), options.four_letter_words);
           },
           [this](Connection& connection) { forget(connection); },
           [this](const std::string& key) { return hosts.contains(key); },
           [this](const TlsPeer& peer) { return hosts.describes(peer); },
           [this](auto client) {
               if (!hosts.serve_http(std::move(client), options.connections_max))
                   counters.refused_total.add();
           },
           std::bind_front(&Parts::watch_agent, this),
           [this](Connection::TurnQueue& queue) { run_next_step(queue); }},
      links(peer_links(context, options, std::bind_front(&Parts::watch_peer, this))),
      node(context, node_options(options, links.get()), application()),
      figures({options, counters, processor, node, connections, ports}, steady_now),
      member_orders(order_surroundings()),
      member_upkeep(upkeep_surroundings()),
      member_lag(lag_surroundings()),
      tick_timer(context),
      hand_over_timer(context) {
    if (!options.tls_listen.empty()) {
        tls.emplace(io, "client port", TlsRole::server, options.tls);
    }
}

Server::Server(asio::io_context& io, ServerOptions options)
    : parts_(std::make_shared<Parts>(io, std::move(options))) {}

Server::~Server() { stop(); }

void Server::start() { parts_->start(); }
void Server::stop() { parts_->stop(); }
void Server::hand_over(std::function<void()> done) { parts_->hand_over(std::move(done)); }

std::vector<std::uint16_t> Server::ports() const { return parts_->ports; }

int Server::dial() {
    std::array<int, 2> ends{};
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) return -1;
    asio::post(parts_->io, [weak = std::weak_ptr(parts_), end = ends[1]] {
        const auto parts = weak.lock();
        if (!parts || !parts->running) return static_cast<void>(::close(end));
        tcp::socket socket(parts->io);
        Error failed;
        socket.assign(tcp::v4(), end, failed);
        if (failed) return static_cast<void>(::close(end));
        parts->admit(std::move(socket), {asio::ip::address_v4::loopback(), 0}, "", false)
            .command.ids.push_back(server_agent);
    });
    return ends[0];
}

void Server::reload_tls() {
    if (parts_->tls) parts_->tls->reload();
    if (parts_->links) parts_->links->reload_tls();
}

std::vector<Metric> Server::metrics() const {
    auto metrics = parts_->counters.metrics.read();
    for (auto& metric : metrics) {
        if (metric.name != "roster_coord_sent_bytes_total") continue;
        for (const auto& thread : parts_->fan_out)
            metric.value += static_cast<double>(thread->counters().bytes.value());
    }
    append(metrics, FanOutThread::metrics(parts_->fan_out));
    append(metrics, parts_->counters.quotas.metrics());
    append(metrics, parts_->node.metrics());
    if (parts_->tls) append(metrics, parts_->tls->metrics("roster_coord_tls"));
    if (parts_->links) append(metrics, parts_->links->metrics());
    return metrics;
}

ServerStatus Server::status() const {
    const std::lock_guard lock(parts_->status_mutex);
    auto status = parts_->status;
    status.serving = parts_->counters.serving.value() != 0;
    status.read_only = parts_->counters.read_only.value() != 0;
    status.last_zxid = parts_->counters.last_zxid.value();
    if (!status.serving) status.leader.clear();
    return status;
}

void Server::change_members(const MemberChange& change, std::function<void(Result<void>)> done) {
    parts_->node.change_members(change, std::move(done));
}

std::string Server::waits_for() const {
    return parts_->links ? parts_->links->state() : std::string();
}

std::vector<Member> Server::waiting_servers() const {
    return parts_->links ? parts_->links->waiting() : std::vector<Member>();
}

Task<MembershipAnswer> Server::order(MembershipOrder order) {
    const auto parts = parts_;
    auto start = [parts, order = std::move(order)](MemberOrders::Done done) {
        parts->member_orders.ask(order, steady_now(), std::move(done));
    };
    auto answer = co_await awaited<MembershipAnswer>(std::move(start));
    answer.upgrade = parts->core.formats().status();
    answer.voters_wanted = parts->options.healing.voters;
    co_return answer;
}

Task<std::string> Server::ask_for_lack() {
    const auto parts = parts_;
    const MembershipOrder listing;
    const auto list = co_await order(listing);
    const auto plans = parse_plans(parts->processor.state().members());
    co_return std::string(find_lack(parts->node.id(), list, parts->node.members(), plans));
}

std::map<std::uint64_t, std::size_t> Server::count_sessions(std::string_view below) const {
    return parts_->processor.state().count_sessions(below);
}

Task<Result<SavedSnapshot>> Server::save_snapshot() {
    auto start = [parts = parts_](std::function<void(Result<SavedSnapshot>)> done) {
        parts->node.save_snapshot([done](const Result<Node::SavedSnapshot>& saved) {
            if (!saved) return done(saved.error());
            const auto file = saved.value().file;
            done(SavedSnapshot{number(saved.value().metadata.index),
                               file->size(),
                               [file](std::uint64_t offset, std::size_t count) {
                                   return file->read(offset, count);
                               }});
        });
    };
    co_return co_await awaited<Result<SavedSnapshot>>(std::move(start));
}

Task<Result<SavedSnapshot>> Server::save_current_snapshot() {
    constexpr std::chrono::milliseconds pause{50};
    constexpr int pauses_max = 40;
    const auto not_yet = make_error_code(boost::system::errc::resource_unavailable_try_again);
    const auto parts = parts_;
    const MembershipOrder listing;
    const auto list = co_await order(listing);
    const auto own =
        std::ranges::find(list.servers, number(parts->node.id()), &ListedServer::member);
    if (own == list.servers.end() || !own->behind) co_return not_yet;  // No leader has answered.
    asio::steady_timer timer(co_await asio::this_coro::executor);
    for (int pauses = 0; pauses < pauses_max; ++pauses) {
        if (parts->node.standing().is_current && number(parts->node.applied()) >= list.index)
            co_return co_await save_snapshot();
        timer.expires_after(pause);
        co_await timer.async_wait(use_tuple);
    }
    co_return not_yet;
}

MemberOrders::Surroundings Server::Parts::order_surroundings() {
    return {[this] { return node.standing(); },
            [this] { return node.cluster() ? number(node.cluster()->id) : 0; },
            [this] { return node.last(); },
            [this] { return node.members(); },
            [this] {
                auto waiting = links ? links->waiting() : std::vector<Member>();
                if (waiting.empty()) return waiting;
                const auto plans = parse_plans(processor.state().members());
                std::erase_if(waiting, [&](const Member& one) {  // It is to be wiped, not added.
                    return plans.contains(one.id) && plans.at(one.id).has_left();
                });
                return waiting;
            },
            [this] { return links ? links->state() : std::string(); },
            [this](const MemberChange& change, std::function<void(Result<void>)> done) {
                node.change_members(change, [this, done = std::move(done)](Result<void> changed) {
                    core.publish_members();
                    done(changed);
                });
            },
            [this](MemberId to, std::string message) {
                return node.send_app_message(to, std::move(message));
            },
            [this] { return core.formats().finish(); },
            [this](const MembershipOrder& order) { return member_upkeep.replace(order); }};
}

// Without links, the address is empty. Then the server never reports a move.
MemberUpkeep::Surroundings Server::Parts::upkeep_surroundings() {
    // With its own certificate authority, the cluster issues server certificates only to invited
    // hosts. So every server that can connect is invited.
    std::function<std::vector<Member>()> invited;
    if (links && options.peers->names_members) invited = [this] { return links->newcomers(); };
    return {[this] { return node.standing(); },
            [this] { return node.members(); },
            [this](MemberId id) { return node.had_vote(id); },
            [this] { return links ? links->waiting() : std::vector<Member>(); },
            [this] {
                return Member{node.id(), links ? links->address() : std::string()};
            },
            [this](MembershipOrder order, MemberOrders::Done done) {
                member_orders.ask(std::move(order), steady_now(), std::move(done));
            },
            [this] { return core.plans(); },
            [this](MemberPlans plans) { core.write_plans(std::move(plans)); },
            invited,
            invited ? options.healing : Healing(),
            [this] { node.hand_over(); }};
}

MemberLag::Surroundings Server::Parts::lag_surroundings() {
    return {[this] { return node.id(); },
            [this] { return node.standing(); },
            [this] { return node.members(); },
            [this] { return node.applied(); },
            [this](auto done) { member_orders.ask({}, steady_now(), std::move(done)); }};
}

ServerCore::Surroundings Server::Parts::core_surroundings() {
    return {[this] { return node.id(); },
            [this] { return node.standing(); },
            [this] { return node.members(); },
            [this] { return node.disk_space(); },
            [this](const ServerCore::Entry& entry) { return node.propose(entry).has_value(); },
            [this](MemberId to, std::string message) {
                return node.send_app_message(to, std::move(message));
            },
            [this] { wake(); },
            steady_now,
            {fan_out.size(), [this](std::size_t lane, fan_out::Orders orders) {
                 fan_out.at(lane)->pass(std::move(orders));
             }}};
}

std::vector<std::unique_ptr<FanOutThread>> Server::Parts::start_fan_out() {
    const FanOut::Limits limits{options.follower_bytes_max,
                                options.output_bytes_total_max / options.fan_out_threads};
    const auto written = [this](FollowerId follower, std::size_t receipt) {
        asio::post(io, [weak = weak_from_this(), follower, receipt] {
            const auto self = weak.lock();
            if (self && self->running) self->processor.written(follower, receipt);
        });
    };
    std::vector<std::unique_ptr<FanOutThread>> threads;
    while (options.has_feeds && threads.size() < options.fan_out_threads)
        threads.push_back(std::make_unique<FanOutThread>(limits, written));
    return threads;
}

Application Server::Parts::application() {
    auto application = core.application();
    application.standing_changed = [this, inner = application.standing_changed](const auto& now) {
        inner(now);
        publish_status();
        const bool another_leads = now.role != Role::leader && now.leader != MemberId{0};
        if (handed_over && another_leads) hand_over_timer.cancel();
    };
    application.app_message = [this, read = application.app_message](MemberId from,
                                                                     std::string_view message) {
        if (options.hosts && message.starts_with(secret_type)) {
            const std::string received(message.substr(1));
            if (secret.empty()) secret = received;
            return options.hosts->learn(received);
        }
        if (!member_orders.read(from, message)) read(from, message);
    };
    application.link_changed = [this, inner = application.link_changed](MemberId peer,
                                                                        bool connected) {
        inner(peer, connected);
        if (connected && !secret.empty()) node.send_app_message(peer, secret_type + secret);
        if (!connected) member_orders.disconnected(peer);
    };
    application.heard_leader = [this] { tick_early(); };
    return application;
}

void Server::Parts::publish_status() {
    ServerStatus fresh;
    const auto& standing = node.standing();
    fresh.role = standing.role;
    fresh.self = node.id();
    if (!options.has_peers()) {
        fresh.leader = address;
        fresh.peers = {address};
    } else {
        fresh.members = node.members();
        for (const auto& [member, connected, match, is_full] : fresh.members) {
            if (member.role == MemberRole::voter) fresh.peers.push_back(member.address);
            if (member.id == standing.leader) fresh.leader = member.address;
        }
    }
    const std::lock_guard lock(status_mutex);
    status = std::move(fresh);
}

// Posts a call to end_turn(), which sends all output of this turn together.
void Server::Parts::wake() {
    if (std::exchange(awake, true)) return;
    asio::post(io, [weak = weak_from_this()] {
        const auto self = weak.lock();
        if (self && self->running) self->end_turn();
    });
}

// Ends the turns of as many conversations as fit into the time limit. Returns how many.
template <class Conversations>
std::size_t Server::Parts::end_turns(const Conversations& of) {
    if (of.empty()) return 0;
    const auto until = steady_now() + options.turn_max;
    std::size_t done = 0;
    for (const auto& conversation : of) {
        static_cast<Connection&>(*conversation).end_turn();
        ++done;
        if (steady_now() >= until) break;
    }
    return done;
}

// Ends the turn of the event loop. Clients with new output come before those left over from earlier
// turns.
void Server::Parts::end_turn() {
    awake = false;
    const auto begin_of = [](auto& from, std::size_t count) {
        return std::next(from.begin(), static_cast<std::ptrdiff_t>(count));
    };
    auto fresh = core.end_turn();
    const auto done = end_turns(fresh);
    backlog.erase(backlog.begin(), begin_of(backlog, end_turns(backlog)));
    std::move(begin_of(fresh, done), fresh.end(), std::back_inserter(backlog));
    if (!backlog.empty()) {
        counters.yielded.add();
        wake();
    }
    if (host.starved.empty() || processor.is_overloaded()) return;
    for (const auto& weak : std::exchange(host.starved, {})) {
        if (const auto connection = weak.lock()) connection->end_turn();
    }
}

void Server::Parts::start() {
    assert(!running);
    for (const auto& where : options.listen) listen(where, false);
    for (const auto& where : options.tls_listen) listen(where, true);
    if (!listeners.empty()) address = format(listeners.front().acceptor.local_endpoint());
    running = true;
    processor.set_member(node.id());
    publish_status();
    start_node();
    for (auto& listener : listeners) {
        logger("coord.server")
            .info("listening address={} tls={}",
                  format(listener.acceptor.local_endpoint()),
                  listener.has_tls);
        accept(listener);
    }
    tick();
    reaping.start();
}

void Server::Parts::start_node() {
    processor.found_format(format_file.kept().version);
    if (is_new && !options.has_peers()) core.formats().found_cluster();
    if (!links) return node.start();
    links->trust_sources(node.cluster() && format_file.kept().version < source_address_format);
    if (node.cluster()) {
        links->join(node.id(), *node.cluster(), options.servers);
        return node.start();
    }
    links->form(node.id(), options.servers, [this](const ClusterIdentity& identity) {
        const bool founds = identity.is_founder(node.id());
        if (founds) core.formats().found_cluster();
        links->trust_sources(!founds);
        node.set_cluster(identity);
        node.start();
    });
}

void Server::Parts::hand_over(std::function<void()> done) {
    assert(!handed_over);
    if (!running || !node.hand_over()) return done();
    handed_over = std::move(done);
    hand_over_timer.expires_after(hand_over_max);
    hand_over_timer.async_wait([weak = weak_from_this()](const Error&) {
        const auto self = weak.lock();
        if (self && self->handed_over) std::exchange(self->handed_over, nullptr)();
    });
}

void Server::Parts::stop() {
    if (!std::exchange(running, false)) return;
    tick_timer.cancel();
    reaping.stop();
    keepalive.stop();
    readers_timer.cancel();
    greetings_timer.cancel();
    close_listeners();
    // Send all pending replies, and pass pending writes to the log.
    do end_turn();
    while (!backlog.empty());
    for (const auto& thread : fan_out) thread->stop();
    // Forgetting what thousands of agents follow takes seconds, which their sessions do not have.
    for (const auto& [key, connection] : connections) connection->hang_up();
    while (!connections.empty()) connections.begin()->second->close();
    end_turn();
    if (knows_format) format_file.close(format_now());
    if (links) links->stop();
    node.stop();
    counters.serving.set(0);
}

// Runs at every half tick. Sessions expire at multiples of a tick.
void Server::Parts::tick() {
    const auto now = steady_now();
    attend_to_waiting(now);
    check_disk();
    core.tick(tick_timer.expiry() == Time() ? now : tick_timer.expiry());
    keep_format();
    check_hosts();
    counters.quotas.set(processor.state().quotas(quota_metrics_max));
    publish_status();
    member_orders.tick(now);
    member_upkeep.tick(now);
    member_lag.tick(now);
    if (member_lag.is_late()) send_some_away();
    send_agents_away_if_full(now);
    while (!host.deadlines.empty() && host.deadlines.front().first <= now) {
        const auto connection = host.deadlines.front().second.lock();
        host.deadlines.pop_front();
        if (connection) connection->meet_deadline();
    }
    const auto half = options.tick / 2;
    const auto next = std::max(now, tick_timer.expiry()).time_since_epoch() / half + 1;
    tick_timer.expires_at(Time(half * next));
    tick_timer.async_wait([weak = weak_from_this()](const Error& cancelled) {
        const auto self = weak.lock();
        if (cancelled || !self || !self->running) return;
        // It is too late to cancel a timer that has expired, so tick_early() may have come first.
        if (self->tick_timer.expiry() <= steady_now()) self->tick();
    });
}

// After a pause of the process, a write only seems stuck until the next tick.
void Server::Parts::check_disk() {
    node.check_disk_space();
    const bool is_stuck = node.is_disk_stuck();
    if (std::exchange(was_disk_stuck, is_stuck) && is_stuck)
        disk_stuck.raise("the disk of its server has not completed a write for five seconds");
    if (!is_stuck) disk_stuck.clear();
}

// A follower expires no sessions, so it ticks with a heartbeat shortly before the time. That saves
// its own wake, and one of the leader, because its report travels with the reply.
void Server::Parts::tick_early() {
    const bool is_near = steady_now() + options.tick / 5 >= tick_timer.expiry();
    if (running && is_near && node.standing().role == Role::follower) tick();
}

KeptFormat Server::Parts::format_now() {
    const auto& state = processor.state();
    return {processor.written_format(),
            std::chrono::floor<std::chrono::seconds>(core.formats().waited()),
            state.last_run_of(number(node.id()))};
}

void Server::Parts::keep_format() {
    if (links) core.formats().set_blocked(links->has_unproven());
    if (!processor.is_serving()) return;
    auto now = format_now();
    if (!std::exchange(knows_format, true) && now.run == format_file.kept().run) {
        core.formats().resume(now.waited = format_file.kept().waited);
    }
    format_file.keep(now);
    if (links) links->trust_sources(now.version < source_address_format);
}

}  // namespace coord
