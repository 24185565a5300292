#include "coord/raft/peer_links.hpp"

#include "coord/base/log.hpp"
#include "coord/raft/peer_acceptor.hpp"
#include "coord/raft/peer_address.hpp"
#include "coord/raft/peer_dialler.hpp"
#include "coord/raft/peer_greeting.hpp"
#include "coord/raft/peer_link.hpp"
#include "coord/raft/peer_register.hpp"
#include "coord/raft/pending_handshakes.hpp"
#include "coord/raft/snapshot_transfer.hpp"
#include "coord/raft/waiting_servers.hpp"

#include <boost/asio/post.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cassert>
#include <iterator>
#include <map>
#include <mutex>
#include <random>
#include <set>
#include <utility>

namespace coord {

namespace {

namespace asio = boost::asio;
namespace errc = boost::system::errc;
using Clock = std::chrono::steady_clock;
using StreamPtr = std::shared_ptr<PeerStream>;

constexpr std::chrono::seconds log_interval{10};
// A link is closed if the peer has not acknowledged sent data for this many election timeouts.
constexpr int user_timeout_elections = 10;

// Returns the configured address, or the listener's with the port that is actually bound.
std::string own_address(const PeerLinksOptions& options, std::uint16_t port) {
    if (!options.address.empty()) return options.address;
    return options.listen.substr(0, options.listen.rfind(':') + 1) + std::to_string(port);
}

std::uint64_t random_number() {
    std::random_device random;
    return (std::uint64_t{random()} << 32U) | random();
}

std::unique_ptr<TlsContext>
tls_of(asio::io_context& io, TlsRole role, const std::optional<TlsOptions>& given) {
    if (!given) return nullptr;
    auto options = *given;
    options.client_certificate =
        role == TlsRole::server ? ClientCertificate::required : ClientCertificate::none;
    const auto* const name = role == TlsRole::server ? "peer port" : "to peers";
    return std::make_unique<TlsContext>(io, name, role, options);
}

}  // namespace

struct PeerLinks::Parts : std::enable_shared_from_this<PeerLinks::Parts> {
    Parts(asio::io_context& context, PeerLinksOptions given);

    void begin(MemberId id, std::vector<std::string> servers);
    void become_member(const ClusterIdentity& identity);
    void start(Listener given);
    void stop();
    void set_members(const std::vector<Member>& members);
    void fetch(MemberId from, SnapshotFetch::Wanted wanted);
    void start_forming();
    void decide();
    [[nodiscard]] PeerLink* link_to(MemberId peer) const;

    asio::io_context& io;
    const PeerLinksOptions options;
    // Both read the same files. OpenSSL needs a context for each side of a handshake.
    const std::unique_ptr<TlsContext> accepting_tls;
    const std::unique_ptr<TlsContext> dialling_tls;
    const std::shared_ptr<PeerAcceptor> acceptor;
    const std::string address;
    PeerCounters counters;
    std::optional<Formation> formation;
    std::function<void(const ClusterIdentity&)> founded;
    WaitingServers waiting;
    mutable std::mutex mutex;  // guards the state, which any thread may read
    std::string state;
    bool trusts_sources = false;
    std::set<MemberId> unproven;  // linked from an address that is not theirs; see trust_sources()

private:
    struct Call {
        StreamPtr stream;
        HelloResult result;
    };

    void accept(PeerStream::Socket socket);
    Task<void> welcome(StreamPtr stream, PendingHandshakes::Number number);
    Task<void> answer(StreamPtr stream, Hello from);
    Task<void> serve_snapshot(StreamPtr stream);
    Task<Call> call(std::string where, PeerPurpose purpose, std::chrono::milliseconds timeout);
    Task<void> dial(std::string where);
    Task<void> take_offer(StreamPtr stream, MemberId peer);
    Task<void> hold_offer(StreamPtr stream, Hello from);
    Task<Result<StreamPtr>> dial_for_snapshot(MemberId from);

    [[nodiscard]] Hello hello(PeerPurpose purpose) const;
    [[nodiscard]] bool is_wanted(const std::string& where) const;
    [[nodiscard]] bool expects_link(const std::string& where) const;
    [[nodiscard]] std::chrono::milliseconds user_timeout() const {
        return user_timeout_elections * options.election_timeout;
    }
    [[nodiscard]] bool is_known(const std::string& remote) const;
    // Returns true if the peer has proven its identity.
    [[nodiscard]] bool is_proven(const StreamPtr& stream, const Hello& from) const;
    [[nodiscard]] PeerPurpose ready_for(const Hello& from) const;
    void recheck_members();
    // Configures a new stream, and closes it after the timeout or when this object stops.
    [[nodiscard]] StreamPtr track(StreamPtr stream, std::chrono::milliseconds timeout);
    void handle_hello(const Hello& from, const std::string& asked, bool is_proven);
    void note_waiting(const Hello& from);
    void adopt(const StreamPtr& stream, MemberId peer);
    void ended(PeerLink& link, std::string_view why);
    void refuse(PeerRefusal reason, const std::string& who, std::string_view why);
    void dial_failed(const std::string& where, const HelloFailure& failure);
    void update_state();

    const std::uint64_t incarnation_ = random_number();
    PeerDialler dialler_;
    std::optional<PeerRegister> register_;
    std::map<std::string, Hello> last_hellos_;  // by address; only while forming a cluster
    // Copy this before calling it, because the call may stop this object.
    std::shared_ptr<const Listener> listener_;
    std::shared_ptr<PeerLink::Host> host_;
    std::map<MemberId, std::shared_ptr<PeerLink>> links_;
    std::map<MemberId, Clock::time_point> first_offers_;  // of peers without a link
    std::map<MemberId, std::string> sources_;  // the IP address from which a member last connected
    std::set<std::weak_ptr<PeerStream>, std::owner_less<>> streams_;  // without those of links
    std::map<PendingHandshakes::Number, std::weak_ptr<PeerStream>> pending_streams_;
    PendingHandshakes handshakes_;
    PendingHandshakes::Number accepted_ = 0;
    std::set<std::string> recheck_;  // addresses to dial for a new Hello although there is a link
    Clock::time_point last_recheck_;
    std::size_t snapshots_sent_ = 0;
    std::shared_ptr<SnapshotFetch> fetch_;
    std::optional<Worker> worker_;
    std::map<std::string, std::string> failures_;  // the last one logged per address
    std::array<Clock::time_point, peer_refusal_names.size()> refusal_logged_{};
    bool has_seen_all_ = false;
    bool is_removed_ = false;  // as a member has said
    bool stopped_ = false;
};

PeerLinks::Parts::Parts(asio::io_context& context, PeerLinksOptions given)
    : io(context),
      options(std::move(given)),
      accepting_tls(tls_of(io, TlsRole::server, options.tls)),
      dialling_tls(tls_of(io, TlsRole::client, options.tls)),
      acceptor(std::make_shared<PeerAcceptor>(io, options.listen)),
      address(own_address(options, acceptor->port())),
      dialler_(io,
               {options.retry_first, options.retry_longest, static_cast<unsigned>(random_number())},
               {[this](const auto& where) { return is_wanted(where); },
                [this](std::string where) { return dial(std::move(where)); }}),
      handshakes_(options.handshakes_max, options.handshakes_per_address_max) {
    counters.metrics.add({MetricKind::gauge,
                          "roster_raft_peer_waiting",
                          "Servers without a cluster that have contacted this one."},
                         [this] { return waiting.list(Clock::now()).size(); });
}

void PeerLinks::Parts::begin(MemberId id, std::vector<std::string> servers) {
    assert(!register_);
    register_.emplace(id, incarnation_, address, std::move(servers));
    worker_.emplace();
    const auto on_message = [this](const Message& message) -> std::string_view {
        const auto listener = listener_;
        return listener ? listener->message(message) : std::string_view();
    };
    const auto on_app_message = [this](MemberId from, std::string_view message) {
        if (const auto listener = listener_) listener->app_message(from, message);
    };
    const auto on_end = [this](PeerLink& link, std::string_view why) { ended(link, why); };
    // Links own the host, and the host owns this object, which the callbacks use.
    host_ = std::make_shared<PeerLink::Host>(PeerLink::Host{io,
                                                            counters,
                                                            options.queue_bytes_max,
                                                            on_message,
                                                            on_app_message,
                                                            on_end,
                                                            shared_from_this()});
    logger("coord.peers")
        .info("listening for peers address={} tls={}", address, options.tls.has_value());
    acceptor->start([self = shared_from_this()](PeerStream::Socket socket) {
        if (!self->stopped_) self->accept(std::move(socket));
    });
}

void PeerLinks::Parts::become_member(const ClusterIdentity& identity) {
    register_->set_cluster(identity);
    formation.reset();
    last_hellos_.clear();
    update_state();
    dialler_.set_addresses(register_->addresses());
}

void PeerLinks::Parts::start_forming() {
    if (stopped_) return;
    dialler_.set_addresses(register_->addresses());
    decide();
}

void PeerLinks::Parts::start(Listener given) {
    assert(!listener_ && register_->has_cluster());
    listener_ = std::make_shared<const Listener>(std::move(given));
    dialler_.wake_all();
}

void PeerLinks::Parts::stop() {
    if (std::exchange(stopped_, true)) return;
    listener_.reset();
    acceptor->stop();
    dialler_.stop();
    if (fetch_) fetch_->cancel();
    fetch_.reset();
    for (const auto& weak : std::exchange(streams_, {})) {
        if (const auto stream = weak.lock()) stream->close();
    }
    for (const auto& [peer, link] : std::exchange(links_, {})) link->close();
    host_.reset();
    if (worker_) worker_->stop();
}

void PeerLinks::Parts::set_members(const std::vector<Member>& members) {
    register_->set_members(members);
    for (auto entry = links_.begin(); entry != links_.end();) {
        const auto link = (entry++)->second;
        if (register_->is_removed(link->peer())) link->close();
    }
    const auto has_left = [this](const auto& one) { return !register_->is_member(one.first); };
    std::erase_if(first_offers_, has_left);
    std::erase_if(sources_, has_left);
    waiting.forget(members);
    dialler_.set_addresses(register_->addresses());
    dialler_.wake_all();
}

PeerLink* PeerLinks::Parts::link_to(MemberId peer) const {
    const auto found = links_.find(peer);
    return found == links_.end() || !found->second->is_open() ? nullptr : found->second.get();
}

Hello PeerLinks::Parts::hello(PeerPurpose purpose) const {
    return register_->hello(purpose, formation ? formation->seen() : std::vector<Member>());
}

bool PeerLinks::Parts::is_wanted(const std::string& where) const {
    if (stopped_ || formation || recheck_.contains(where)) return !stopped_;
    auto who = register_->member_at(where);
    if (who == MemberId{0}) who = register_->answered_at(where);
    return who == MemberId{0} || (who != register_->self() && link_to(who) == nullptr);
}

bool PeerLinks::Parts::expects_link(const std::string& where) const {
    const auto member = register_->member_at(where);
    const auto answered = register_->answered_at(where);
    return listener_ && member != MemberId{0} && (answered == MemberId{0} || answered == member) &&
           link_to(member) == nullptr;
}

bool PeerLinks::Parts::is_proven(const StreamPtr& stream, const Hello& from) const {
    if (!register_->is_peer(from)) return false;
    if (options.names_members) return true;  // Its certificate names it, wherever it is now.
    const auto places = register_->provable_addresses(from);
    return std::any_of(places.begin(), places.end(), [&](const std::string& where) {
        const auto place = parse_peer_address(where);
        return place && stream->is_certified_for(place->host);
    });
}

// Decides what to grant to a proven member. For one with a larger id, a link is only an offer.
PeerPurpose PeerLinks::Parts::ready_for(const Hello& from) const {
    if (from.purpose == PeerPurpose::link && listener_) return PeerPurpose::link;
    return from.purpose == PeerPurpose::fetch ? PeerPurpose::fetch : PeerPurpose::ask;
}

// A server claims to be a member, but cannot prove it by the addresses known here. These may be
// outdated, so ask the other members for theirs.
void PeerLinks::Parts::recheck_members() {
    const auto now = Clock::now();
    if (now - last_recheck_ < options.retry_longest) return;
    last_recheck_ = now;
    recheck_ = register_->addresses();
    dialler_.wake_all();
}

StreamPtr PeerLinks::Parts::track(StreamPtr stream, std::chrono::milliseconds timeout) {
    std::erase_if(streams_, [](const auto& weak) { return weak.expired(); });
    streams_.insert(stream);
    if (options.names_members) stream->expect_member(options.accepts);
    if (trusts_sources) stream->trust_source();
    stream->set_deadline(timeout);
    return stream;
}

bool PeerLinks::Parts::is_known(const std::string& remote) const {
    const auto addresses = register_->addresses();
    return std::any_of(addresses.begin(), addresses.end(), [&](const std::string& where) {
        return parse_peer_address(where)->host == remote;
    });
}

void PeerLinks::Parts::accept(PeerStream::Socket socket) {
    const auto stream = track(std::make_shared<PeerStream>(std::move(socket), user_timeout()),
                              options.handshake_timeout);
    const auto who = stream->remote_address();
    const auto number = ++accepted_;
    pending_streams_.emplace(number, stream);
    // Limit the connections without a Hello, so that other programs cannot keep members out.
    if (const auto leaving = handshakes_.add(number, who, is_known(who))) {
        refuse(PeerRefusal::too_many, who, "too many connections without a Hello");
        if (const auto old = pending_streams_.extract(*leaving).mapped().lock()) old->close();
        if (*leaving == number) return;
    }
    spawn(io, "peer welcome", [self = shared_from_this(), stream, number] {
        return self->welcome(stream, number);
    });
}

Task<void> PeerLinks::Parts::welcome(StreamPtr stream, PendingHandshakes::Number number) {
    const auto who = stream->remote_address();
    const auto tls = accepting_tls ? accepting_tls->current() : nullptr;
    const auto result = co_await await_hello(stream, tls);
    handshakes_.remove(number);
    pending_streams_.erase(number);
    if (stopped_) co_return;
    if (const auto* failure = std::get_if<HelloFailure>(&result)) {
        if (failure->reason) refuse(*failure->reason, who, failure->why);
        if (!tls) co_await send_refusal(stream, failure->why);
        stream->close();
        co_return;
    }
    co_await answer(stream, std::get<Hello>(result));
}

Task<void> PeerLinks::Parts::answer(StreamPtr stream, Hello from) {
    auto reason = formation ? std::nullopt : register_->check(from);
    const bool proven = !reason && is_proven(stream, from);
    if (!proven && from.purpose != PeerPurpose::ask && register_->is_peer(from)) {
        // Refuse it only if its address is known. Otherwise it may be a new member of which this
        // server, which may lag behind, has not heard yet: exchange Hellos, and let it try again.
        recheck_members();
        if (!register_->provable_addresses(from).empty()) reason = PeerRefusal::certificate;
    }
    if (reason) {
        const auto why = refusal_text(*reason);
        if (reason == PeerRefusal::removed) note_waiting(from);
        refuse(*reason, from.address, why);
        co_await send_refusal(stream, why);
        stream->close();
        co_return;
    }
    const auto purpose = proven ? ready_for(from) : PeerPurpose::ask;
    std::string out;
    encode_hello(hello(purpose), out);
    const auto error = co_await stream->write(out);
    if (error || stopped_) co_return stream->close();
    if (proven && register_->is_member(from.id)) sources_[from.id] = stream->remote_address();
    handle_hello(from, {}, proven);
    if (purpose == PeerPurpose::link && from.id < register_->self())
        co_return adopt(stream, from.id);
    if (purpose == PeerPurpose::link) co_return co_await hold_offer(stream, from);
    if (purpose == PeerPurpose::fetch) co_await serve_snapshot(stream);
    stream->close();
}

// The peer takes the offer with a second Hello. Release 0.4.0 never does: it closes the connection.
Task<void> PeerLinks::Parts::hold_offer(StreamPtr stream, Hello from) {
    const auto result = co_await await_hello(stream, nullptr);
    const bool is_taken = std::holds_alternative<Hello>(result) && register_->is_peer(from);
    if (is_taken && !stopped_ && link_to(from.id) == nullptr) co_return adopt(stream, from.id);
    stream->close();
}

// The peer has the smaller id, and its own connection would replace this one. So it gets some time
// to dial back. It may be unable to, if it cannot find or reach this member's address.
Task<void> PeerLinks::Parts::take_offer(StreamPtr stream, MemberId peer) {
    if (link_to(peer) != nullptr) co_return stream->close();
    const auto first = first_offers_.try_emplace(peer, Clock::now()).first->second;
    if (Clock::now() - first < options.election_timeout) co_return stream->close();
    std::string out;
    encode_hello(hello(PeerPurpose::link), out);
    const auto error = co_await stream->write(out);
    if (error || stopped_ || link_to(peer) != nullptr) co_return stream->close();
    adopt(stream, peer);
}

// `asked` is the address that was dialled; empty for an accepted connection. A Hello from the other
// side means that the server has started or its state has changed, so dial it at once. A peer with
// the larger id also asks for its link in this way. So it has none, even if an old one still seems
// to be open here.
void PeerLinks::Parts::handle_hello(const Hello& from, const std::string& asked, bool is_proven) {
    if (is_proven) register_->learn(from);
    if (formation) {
        const auto& servers = register_->servers();
        if (!std::binary_search(servers.begin(), servers.end(), from.address)) return;
        auto& before = last_hellos_[from.address];
        if (asked.empty() && before != from) dialler_.wake(from.address);
        before = from;
        return;
    }
    note_waiting(from);
    dialler_.set_addresses(register_->addresses());
    if (!asked.empty() || from.purpose != PeerPurpose::link || !is_proven) return;
    // Keep a fresh link: the peer may have sent this Hello just before the link was established.
    auto* const link = link_to(from.id);
    if (link != nullptr && PeerLink::Clock::now() - link->since() > options.election_timeout) {
        link->close();
    }
    dialler_.wake(from.address);
}

// Lists servers without a cluster, and removed members: those can be added again with their data.
// A restart forgets who was removed, so every unknown server of this cluster is listed. It is not
// logged, because it may be a new member of which this server has not heard yet.
void PeerLinks::Parts::note_waiting(const Hello& from) {
    const bool is_new = from.cluster == ClusterId{0};
    const bool is_certain = is_new || register_->is_removed(from.id);
    if (!(is_certain || register_->is_peer(from)) || register_->is_member(from.id)) return;
    if (waiting.add(from.id, from.address, Clock::now(), is_new) && is_certain) {
        logger("coord.peers")
            .info("server is waiting to be added id={:016x} address={}",
                  number(from.id),
                  from.address);
    }
}

Task<void> PeerLinks::Parts::serve_snapshot(StreamPtr stream) {
    if (snapshots_sent_ >= options.snapshots_sent_max) {
        co_await send_refusal(stream, "too many snapshots are being sent");
        co_return;
    }
    ++snapshots_sent_;
    SnapshotTransferOptions transfer;
    transfer.directory = options.snapshots;
    transfer.bytes_per_second = options.snapshot_bytes_per_second;
    co_await send_snapshot(io, transfer, stream, *worker_, counters);
    --snapshots_sent_;
}

// Exchanges Hellos with the server at `where`. Its name may still resolve to a former address. So
// after a failure, this also tries the address from which that member has last connected.
Task<PeerLinks::Parts::Call>
PeerLinks::Parts::call(std::string where, PeerPurpose purpose, std::chrono::milliseconds timeout) {
    const auto tls = dialling_tls ? dialling_tls->current() : nullptr;
    // If the member has connected meanwhile, a further request for a link would end that link.
    const auto make_hello = [&] {
        const bool is_late = purpose == PeerPurpose::link && !expects_link(where);
        return hello(is_late ? PeerPurpose::ask : purpose);
    };
    Call first;
    first.stream = track(std::make_shared<PeerStream>(io, user_timeout()), timeout);
    first.result =
        co_await exchange_hellos(first.stream, tls, where, make_hello, options.handshake_timeout);
    const auto member = register_->member_at(where);
    const bool is_needed = purpose == PeerPurpose::fetch || link_to(member) == nullptr;
    if (stopped_ || !is_needed || std::holds_alternative<Hello>(first.result) ||
        !sources_.contains(member) || where.starts_with(sources_.at(member) + ":"))
        co_return first;
    first.stream->close();
    Call second;
    second.stream = track(std::make_shared<PeerStream>(io, user_timeout()), timeout);
    second.result = co_await exchange_hellos(
        second.stream, tls, where, make_hello, options.handshake_timeout, sources_.at(member));
    const auto* const from = std::get_if<Hello>(&second.result);
    if (from != nullptr && from->id == member) co_return second;
    second.stream->close();
    sources_.erase(member);
    co_return first;
}

Task<void> PeerLinks::Parts::dial(std::string where) {
    const auto self = shared_from_this();
    recheck_.erase(where);
    counters.dialled.add();
    const auto purpose = expects_link(where) ? PeerPurpose::link : PeerPurpose::ask;
    const auto called = co_await call(where, purpose, options.connect_timeout);
    if (stopped_) co_return;
    const auto& [stream, result] = called;
    const auto* const from = std::get_if<Hello>(&result);
    if (from == nullptr) {
        stream->close();
        dial_failed(where, std::get<HelloFailure>(result));
        if (formation) formation->lost(where);
        co_return decide();
    }
    const auto reason = formation ? std::nullopt : register_->check(*from);
    if (reason) dial_failed(where, {reason, refusal_text(*reason)});
    if (!reason && failures_.erase(where) != 0)
        logger("coord.peers").info("peer reachable again address={}", where);
    if (!reason) register_->answered(*from, where);
    const bool proven = !reason && is_proven(stream, *from);
    if (!reason) handle_hello(*from, where, proven);
    const bool is_link = purpose == PeerPurpose::link && from->purpose == PeerPurpose::link;
    if (proven && is_link && register_->self() < from->id) co_return adopt(stream, from->id);
    if (proven && is_link) co_return co_await take_offer(stream, from->id);
    stream->close();
    if (!formation) co_return;
    formation->heard(where, *from);
    decide();
}

// Founds or joins the cluster once that is decided. The decision is written to disk in the same
// turn of the event loop, so nothing can be sent in between; see Formation.
void PeerLinks::Parts::decide() {
    if (!formation || stopped_) return;
    const auto decision = formation->decision();
    if (!decision) {
        // The other servers need this server's new Hello to decide.
        const bool sees_all = !formation->seen().empty();
        if (std::exchange(has_seen_all_, sees_all) != sees_all) dialler_.wake_all();
        return update_state();
    }
    become_member(*decision);
    std::exchange(founded, nullptr)(*decision);
    dialler_.wake_all();
}

void PeerLinks::Parts::update_state() {
    auto newest = formation     ? formation->waits_for()
                  : is_removed_ ? "it was removed: stop its agent, or run 'roster servers add' on "
                                  "another server"
                                : std::string();
    counters.forming.set(formation.has_value());
    const std::lock_guard lock(mutex);
    if (newest == state) return;
    state = std::move(newest);
    if (state.empty() || !formation) return;  // dial_failed() logs a removal.
    const auto level = formation->is_misconfigured() ? spdlog::level::err : spdlog::level::warn;
    logger("coord.peers").log(level, "not a member of a cluster yet: {}", state);
}

void PeerLinks::Parts::adopt(const StreamPtr& stream, MemberId peer) {
    if (const auto old = links_.find(peer); old != links_.end()) {
        const auto link = old->second;
        link->close();
        ended(*link, "replaced by a new link");
    }
    const auto listener = listener_;
    if (!listener) return stream->close();  // a callback may have stopped this object
    stream->clear_deadline();
    const auto link = std::make_shared<PeerLink>(host_, stream, peer);
    links_.emplace(peer, link);
    first_offers_.erase(peer);
    waiting.set_linked(peer, true);
    if (std::exchange(is_removed_, false)) update_state();
    const auto place = parse_peer_address(register_->address_of(peer));
    if (place && !stream->comes_from(place->host)) unproven.insert(peer);
    counters.connected.add();
    counters.links.set(links_.size());
    logger("coord.peers")
        .info("peer connected id={:016x} address={}", number(peer), register_->address_of(peer));
    const auto socket = [weak = std::weak_ptr(stream)] {
        const auto open = weak.lock();
        return open ? open->descriptor() : -1;
    };
    if (options.on_link) options.on_link(peer, socket);
    listener->connected(peer);
    link->start();  // after connected(): this may already deliver messages
}

void PeerLinks::Parts::ended(PeerLink& link, std::string_view why) {
    const auto found = links_.find(link.peer());
    if (stopped_ || found == links_.end() || found->second.get() != &link) return;
    const auto peer = link.peer();
    links_.erase(found);
    waiting.set_linked(peer, false);
    unproven.erase(peer);
    counters.disconnected.add();
    counters.links.set(links_.size());
    const auto where = register_->address_of(peer);
    logger("coord.peers")
        .info("peer disconnected id={:016x} address={} why=\"{}\"", number(peer), where, why);
    dialler_.wake(where);
    if (const auto listener = listener_) listener->disconnected(peer);
}

// Counts every refusal, but limits how many are logged: a client that keeps trying must not fill
// the disk.
void PeerLinks::Parts::refuse(PeerRefusal reason, const std::string& who, std::string_view why) {
    counters.refused[reason].add();
    auto& logged = refusal_logged_.at(static_cast<std::size_t>(reason));
    const auto now = Clock::now();
    if (logged != Clock::time_point() && now - logged < log_interval) return;
    logged = now;
    logger("coord.peers").warn("peer refused from={} why=\"{}\"", who, why);
}

void PeerLinks::Parts::dial_failed(const std::string& where, const HelloFailure& failure) {
    counters.dial_failures.add();
    if (failure.reason) counters.refused[*failure.reason].add();
    // With a link, the other may just lag behind.
    if (failure.is_removed && links_.empty()) {
        is_removed_ = true;
        update_state();
    }
    if (std::exchange(failures_[where], failure.why) == failure.why) return;
    logger("coord.peers").warn("cannot connect to peer address={} why=\"{}\"", where, failure.why);
}

void PeerLinks::Parts::fetch(MemberId from, SnapshotFetch::Wanted wanted) {
    if (fetch_) fetch_->cancel();
    SnapshotTransferOptions transfer;
    transfer.directory = options.snapshots;
    fetch_ = std::make_shared<SnapshotFetch>(
        io, transfer, *worker_, counters, [self = shared_from_this(), from] {
            return self->dial_for_snapshot(from);
        });
    fetch_->start(std::move(wanted));
}

Task<Result<StreamPtr>> PeerLinks::Parts::dial_for_snapshot(MemberId from) {
    const auto called =
        co_await call(register_->address_of(from), PeerPurpose::fetch, options.handshake_timeout);
    const auto& [stream, result] = called;
    const auto* const answered = std::get_if<Hello>(&result);
    const bool good = !stopped_ && answered != nullptr && answered->id == from &&
                      answered->purpose == PeerPurpose::fetch && is_proven(stream, *answered);
    if (good) co_return stream;
    stream->close();
    co_return make_error_code(errc::not_connected);
}

PeerLinks::PeerLinks(asio::io_context& io, PeerLinksOptions options)
    : parts_(std::make_shared<Parts>(io, std::move(options))) {}

PeerLinks::~PeerLinks() { parts_->stop(); }

const std::string& PeerLinks::address() const { return parts_->address; }

void PeerLinks::join(MemberId self,
                     const ClusterIdentity& identity,
                     std::vector<std::string> servers) {
    parts_->begin(self, std::move(servers));
    parts_->become_member(identity);
}

void PeerLinks::form(MemberId self,
                     std::vector<std::string> servers,
                     std::function<void(const ClusterIdentity&)> founded) {
    if (servers.empty()) servers = {parts_->address};
    parts_->begin(self, servers);
    parts_->formation.emplace(self, parts_->address, std::move(servers));
    parts_->founded = std::move(founded);
    asio::post(parts_->io, [parts = parts_] { parts->start_forming(); });
}

void PeerLinks::start(Listener listener) { parts_->start(std::move(listener)); }
void PeerLinks::stop() { parts_->stop(); }
void PeerLinks::trust_sources(bool trusts) { parts_->trusts_sources = trusts; }
bool PeerLinks::has_unproven() const { return !parts_->unproven.empty(); }
void PeerLinks::set_members(const std::vector<Member>& members) { parts_->set_members(members); }

void PeerLinks::send(const Message& message) {
    auto* const link = parts_->link_to(message.peer);
    if (link == nullptr) return parts_->counters.unsent_messages.add();
    link->send(message);
}

bool PeerLinks::send_app_message(MemberId to, std::string message) {
    assert(message.size() <= app_message_bytes_max);
    auto* const link = parts_->link_to(to);
    const bool taken = link != nullptr && link->send_app_message(message);
    if (!taken) parts_->counters.refused_app_messages.add();
    return taken;
}

bool PeerLinks::is_connected(MemberId peer) const { return parts_->link_to(peer) != nullptr; }

void PeerLinks::fetch_snapshot(MemberId from,
                               const SnapshotMetadata& snapshot,
                               std::filesystem::path into,
                               std::function<void(Result<void>)> done) {
    parts_->fetch(from, {snapshot, std::move(into), std::move(done)});
}

std::vector<Member> PeerLinks::waiting() const { return parts_->waiting.list(Clock::now()); }

std::vector<Member> PeerLinks::newcomers() const { return parts_->waiting.newcomers(Clock::now()); }

std::string PeerLinks::state() const {
    const std::lock_guard lock(parts_->mutex);
    return parts_->state;
}

std::vector<Metric> PeerLinks::metrics() const {
    auto metrics = parts_->counters.metrics.read();
    if (parts_->accepting_tls)
        append(metrics, parts_->accepting_tls->metrics("roster_raft_peer_tls"));
    return metrics;
}

void PeerLinks::reload_tls() {
    if (!parts_->accepting_tls) return;
    parts_->accepting_tls->reload();
    parts_->dialling_tls->reload();
}

}  // namespace coord
