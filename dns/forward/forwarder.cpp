#include "dns/forward/forwarder.hpp"

#include "agent/base/config/host_dns.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/log.hpp"
#include "dns/answering/counters.hpp"
#include "dns/wire/octets.hpp"

#include <ares.h>
#include <boost/asio/ip/udp.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <exception>
#include <fstream>
#include <iterator>
#include <malloc.h>
#include <optional>
#include <poll.h>
#include <string>
#include <string_view>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>
#include <unordered_map>
#include <utility>

namespace dns {

namespace {

constexpr std::size_t queries_per_turn = 64;  // per queue, before sockets are checked again
constexpr std::size_t events_max = 64;
constexpr std::size_t datagrams_per_turn = 16;  // per socket
constexpr int restart_pause_ms = 100;
constexpr std::size_t burst_min = 512;  // simultaneous calls, from which memory is worth trimming

// Generates unpredictable numbers, many at a time.
class Secrets {
public:
    std::uint64_t next() {
        if (used_ == numbers_.size()) {
            if (::getrandom(numbers_.data(), sizeof numbers_, 0) != sizeof numbers_) {
                throw std::system_error(errno, std::generic_category(), "getrandom");
            }
            used_ = 0;
        }
        return numbers_[used_++];
    }

private:
    std::array<std::uint64_t, 32> numbers_{};  // getrandom() fills up to 256 octets in one call
    std::size_t used_ = numbers_.size();
};

std::string read_whole(const char* path) {
    std::ifstream in(path);
    return {std::istreambuf_iterator<char>(in), {}};
}

struct AttemptOutcome {
    PendingQueries::AttemptId attempt = 0;
    bool replied = false;
    std::vector<std::uint8_t> message;
};

// Polls the sockets of all calls, and collects their results until the callbacks have returned.
struct Poller {
    int epoll = -1;
    std::vector<AttemptOutcome> outcomes;
    std::unordered_map<int, PendingQueries::AttemptId> attempts;  // by socket
    std::vector<std::uint8_t> datagram = std::vector<std::uint8_t>(message_bytes_max);

    void watch(int socket, std::uint32_t events, PendingQueries::AttemptId attempt) {
        epoll_event event{};
        event.events = events;
        event.data.fd = socket;
        const bool is_new = attempts.emplace(socket, attempt).second;
        ::epoll_ctl(epoll, is_new ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, socket, &event);
    }
    void forget(int socket) {
        if (attempts.erase(socket) > 0) ::epoll_ctl(epoll, EPOLL_CTL_DEL, socket, nullptr);
    }
};

// Sends one message to one server and waits for the reply. Each datagram has its own socket, and so
// an unpredictable port. TCP uses c-ares, with one channel per message, because version 1.18 mixes
// up queries that share a connection. UDP does not use c-ares, because a channel takes 75 kB.
class Call {
public:
    Call(Poller& poller, PendingQueries::AttemptId attempt) : poller_(poller), attempt_(attempt) {}
    ~Call() {
        over_ = true;
        if (channel_ != nullptr) ares_destroy(channel_);
        if (socket_ < 0) return;
        poller_.forget(socket_);
        ::close(socket_);
    }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

    void
    send(const ServerAddress& server, bool tcp, std::chrono::milliseconds timeout, Octets message) {
        query_.assign(message.begin(), message.end());
        const bool is_sent = tcp ? open(server, timeout) : send_datagram(server);
        if (!is_sent) return finish({attempt_, false, {}});
        if (tcp) post(message);
    }
    void process(int socket, std::uint32_t events) {
        if (socket == socket_) return take_datagrams();
        // epoll reports a socket error only once, so pass it on to c-ares.
        const bool failed = (events & (EPOLLERR | EPOLLHUP)) != 0;
        const bool readable = failed || (events & EPOLLIN) != 0;
        const bool writable = failed || (events & EPOLLOUT) != 0;
        ares_process_fd(
            channel_, readable ? socket : ARES_SOCKET_BAD, writable ? socket : ARES_SOCKET_BAD);
    }

private:
    bool send_datagram(const ServerAddress& server) {
        const boost::asio::ip::udp::endpoint to(boost::asio::ip::make_address(host_of(server)),
                                                server.port);
        socket_ = ::socket(to.protocol().family(), SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (socket_ < 0 || ::connect(socket_, to.data(), static_cast<socklen_t>(to.size())) != 0 ||
            ::send(socket_, query_.data(), query_.size(), 0) < 0) {
            return false;
        }
        poller_.watch(socket_, EPOLLIN, attempt_);
        return true;
    }

    // Sets all options, so that c-ares does not read /etc/resolv.conf: this agent may be listed
    // there.
    bool open(const ServerAddress& server, std::chrono::milliseconds timeout) {
        ares_options options{};
        std::string lookups = "b";
        std::string nowhere = "/dev/null";
        options.flags = ARES_FLAG_NOCHECKRESP | ARES_FLAG_NOSEARCH | ARES_FLAG_USEVC;
        // PendingQueries handles timeouts, so the one of c-ares must be longer.
        options.timeout = static_cast<int>(timeout.count()) * (1 + late_timeouts) + 1000;
        options.tries = 1;
        options.ndots = 1;
        options.lookups = lookups.data();
        options.resolvconf_path = nowhere.data();
        options.sock_state_cb = &Call::on_socket;
        options.sock_state_cb_data = this;
        const int mask = ARES_OPT_FLAGS | ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_NDOTS |
                         ARES_OPT_LOOKUPS | ARES_OPT_RESOLVCONF | ARES_OPT_DOMAINS |
                         ARES_OPT_SOCK_STATE_CB;
        if (ares_init_options(&channel_, &options, mask) != ARES_SUCCESS) {
            channel_ = nullptr;
            return false;
        }
        // c-ares 1.18 cannot parse the interface of a link-local address.
        if (!server.link.empty()) ares_set_local_dev(channel_, server.link.c_str());
        const auto text = format(ServerAddress{server.address, server.port});
        return ares_set_servers_ports_csv(channel_, text.c_str()) == ARES_SUCCESS;
    }

    // Ignores datagrams that are not a reply to the query: they may be forged.
    void take_datagrams() {
        for (std::size_t i = 0; i < datagrams_per_turn && !over_; ++i) {
            const auto n =
                ::recv(socket_, poller_.datagram.data(), poller_.datagram.size(), MSG_DONTWAIT);
            if (n < 0 && errno != EAGAIN && errno != EINTR) finish({attempt_, false, {}});
            if (n < 0) return;
            const auto message = Octets(poller_.datagram).first(static_cast<std::size_t>(n));
            if (is_bare_error(message, read_u16(query_, 0)) || is_reply_to(query_, message)) {
                finish({attempt_, true, {message.begin(), message.end()}});
            }
        }
    }

    void finish(AttemptOutcome outcome) {
        if (std::exchange(over_, true)) return;
        poller_.outcomes.push_back(std::move(outcome));
    }
    // For replies over TCP. Restores the ID of the query, which c-ares 1.28 and later replace.
    void finish(Octets reply) {
        AttemptOutcome outcome{attempt_, true, {reply.begin(), reply.end()}};
        write_u16(outcome.message.data(), read_u16(query_, 0));
        finish(std::move(outcome));
    }

#if ARES_VERSION >= 0x011C00  // 1.28
    void post(Octets message) {
        ares_dns_record_t* record = nullptr;
        if (ares_dns_parse(message.data(), message.size(), 0, &record) != ARES_SUCCESS) {
            return finish({attempt_, false, {}});
        }
        ares_send_dnsrec(channel_, record, &Call::on_reply, this, nullptr);
        ares_dns_record_destroy(record);
    }

    static void on_reply(void* self,
                         ares_status_t status,
                         std::size_t /*timeouts*/,
                         const ares_dns_record_t* record) {
        auto& call = *static_cast<Call*>(self);
        unsigned char* bytes = nullptr;
        std::size_t count = 0;
        if (status != ARES_SUCCESS || ares_dns_write(record, &bytes, &count) != ARES_SUCCESS) {
            return call.finish({call.attempt_, false, {}});
        }
        call.finish(Octets(bytes, count));
        ares_free_string(bytes);
    }
#else
    void post(Octets message) {
        ares_send(
            channel_, message.data(), static_cast<int>(message.size()), &Call::on_reply, this);
    }

    static void
    on_reply(void* self, int status, int /*timeouts*/, unsigned char* bytes, int count) {
        auto& call = *static_cast<Call*>(self);
        if (status != ARES_SUCCESS || bytes == nullptr) {
            return call.finish({call.attempt_, false, {}});
        }
        call.finish(Octets(bytes, static_cast<std::size_t>(count)));
    }
#endif

    static void on_socket(void* self, ares_socket_t socket, int readable, int writable) {
        auto& call = *static_cast<Call*>(self);
        const auto events = (readable != 0 ? EPOLLIN : 0U) | (writable != 0 ? EPOLLOUT : 0U);
        if (events == 0) return call.poller_.forget(socket);
        call.poller_.watch(socket, events, call.attempt_);
    }

    Poller& poller_;
    PendingQueries::AttemptId attempt_;
    std::vector<std::uint8_t> query_;
    int socket_ = -1;                 // for UDP
    ares_channel channel_ = nullptr;  // for TCP
    bool over_ = false;
};

}  // namespace

struct Forwarder::State {
    State(ForwarderOptions with, ForwardInbox& from, const Responder& answering)
        : options(std::move(with)), inbox(from), responder(answering), counters(options.rules) {}

    class Loop;

    ForwarderOptions options;
    ForwardInbox& inbox;
    const Responder& responder;
    ForwardCounters counters;
    std::array<Counters, 3> replies{Counters("udp"), Counters("tcp"), Counters("tls")};
    coord::MetricSet metrics;
    coord::Counter evicted{metrics,
                           "roster_dns_forward_evicted_total",
                           "Answers evicted from the forwarder's cache before they expired."};
    coord::Counter restarts{metrics,
                            "roster_dns_forward_restarts_total",
                            "Times the forwarder restarted after an internal error."};
    coord::Gauge entries{
        metrics, "roster_dns_forward_cache_entries", "Answers in the forwarder's cache."};
    coord::Gauge bytes{
        metrics, "roster_dns_forward_cache_bytes", "Size of the forwarder's cache in bytes."};
    coord::Gauge in_progress{
        metrics, "roster_dns_forward_under_way", "Queries waiting for an upstream server."};
    std::atomic<bool> stopping{false};
};

// The state that a restart of the forwarder discards.
class Forwarder::State::Loop {
public:
    explicit Loop(State& state)
        : state_(state),
          cache_(state.options.cache),
          table_(state.options.rules,
                 state.responder.grammar(),
                 cache_,
                 state.options.pending,
                 effects(),
                 state.counters) {
        poller_.epoll = ::epoll_create1(EPOLL_CLOEXEC);
        epoll_event event{};
        event.events = EPOLLIN;
        event.data.fd = state.inbox.wake();
        if (poller_.epoll < 0 ||
            ::epoll_ctl(poller_.epoll, EPOLL_CTL_ADD, state.inbox.wake(), &event) != 0) {
            throw std::system_error(errno, std::generic_category(), "epoll");
        }
    }
    ~Loop() {
        calls_.clear();
        ::close(poller_.epoll);
    }
    Loop(const Loop&) = delete;
    Loop& operator=(const Loop&) = delete;

    void run() {
        while (!state_.stopping.load(std::memory_order_relaxed)) turn();
    }

private:
    using Clock = std::chrono::steady_clock;

    PendingQueries::Effects effects() {
        return {.reply = [this](const auto& query, const auto& relayed) { reply(query, relayed); },
                .ask =
                    [this](auto attempt, const auto& server, bool tcp, Octets message) {
                        auto& call = calls_.try_emplace(attempt, poller_, attempt).first->second;
                        call.send(server, tcp, state_.options.pending.timeout, message);
                    },
                .forget = [this](auto attempt) { calls_.erase(attempt); },
                .looped =
                    [this](const auto& server) {
                        loop_.raise(
                            fmt::format(
                                "upstream server forwards to this agent; not used for 10 minutes "
                                "server={}",
                                format(server)),
                            std::chrono::minutes(10));
                    },
                .random = [this] { return secrets_.next(); },
                .hidden =
                    [this](const auto& name) {
                        hidden_.raise(
                            fmt::format("private address removed from an answer; if the name "
                                        "belongs to your network, run 'roster resolver setup', or "
                                        "add its domain to dns.forward.rebind_allow name={}",
                                        format_name(name.whole())),
                            std::chrono::minutes(10));
                    }};
    }

    void turn() {
        std::array<epoll_event, events_max> events;
        const bool more = take_queries();
        const int n =
            ::epoll_wait(poller_.epoll, events.data(), events.size(), more ? 0 : poll_timeout_ms());
        for (int i = 0; i < n; ++i) process(events[static_cast<std::size_t>(i)]);
        // This may start new calls, which can fail at once and add more outcomes.
        for (auto outcomes = std::exchange(poller_.outcomes, {}); !outcomes.empty();
             outcomes = std::exchange(poller_.outcomes, {})) {
            for (const auto& outcome : outcomes) conclude(outcome);
        }
        table_.tick(Clock::now());
        for (const auto& query : std::exchange(follow_ups_, {})) table_.take(query, Clock::now());
        state_.entries.set(cache_.entries());
        state_.bytes.set(cache_.bytes());
        state_.in_progress.set(table_.in_progress());
        state_.evicted.add(cache_.evicted() - std::exchange(evicted_, cache_.evicted()));
        trim_memory();
    }

    // Returns memory to the system after a burst. malloc would keep it.
    void trim_memory() {
        most_calls_ = std::max(most_calls_, calls_.size());
        if (most_calls_ < burst_min || calls_.size() > most_calls_ / 8) return;
        cache_.sweep(Clock::now());  // Expired failures would keep memory pages in use.
        ::malloc_trim(0);
        most_calls_ = calls_.size();
    }

    // Takes queries from the workers' queues. Returns whether there may be more work.
    bool take_queries() {
        const auto now = Clock::now();
        bool more = false;
        for (auto& queue : state_.inbox.queues()) {
            std::size_t taken = 0;
            for (; taken < queries_per_turn; ++taken) {
                const auto* query = queue.front();
                if (query == nullptr) break;
                const ForwardedQuery copy = *query;
                queue.pop();  // before take(): if it throws, the restart must not take it again
                table_.take(copy, now);
            }
            more |= taken == queries_per_turn;
        }
        return more || !poller_.outcomes.empty() || !follow_ups_.empty();
    }

    [[nodiscard]] int poll_timeout_ms() const {
        const auto next = table_.next();
        if (next == Time::max()) return -1;
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(next - Clock::now());
        return static_cast<int>(std::clamp<std::int64_t>(left.count(), 0, 60'000));
    }

    void process(const epoll_event& event) {
        if (event.data.fd == state_.inbox.wake()) {
            std::uint64_t count = 0;
            [[maybe_unused]] const auto read = ::read(event.data.fd, &count, sizeof count);
            return;
        }
        const auto attempt = poller_.attempts.find(event.data.fd);
        if (attempt == poller_.attempts.end()) return;
        const auto call = calls_.find(attempt->second);
        if (call != calls_.end()) call->second.process(event.data.fd, event.events);
    }

    void conclude(const AttemptOutcome& outcome) {
        calls_.erase(outcome.attempt);
        const auto now = Clock::now();
        if (outcome.replied) {
            table_.replied(outcome.attempt, outcome.message, now);
        } else {
            table_.unreachable(outcome.attempt, now);
        }
    }

    // One of our names leads to it. Each new text is logged and written, so there is one a minute.
    void note_unknown_hostname(const ForwardedQuery& query, const ForwardAnswer& answer) {
        if (!query.authoritative || answer.rcode != Rcode::name_error ||
            !answer.local_target.empty())
            return;
        const auto now = Clock::now();
        if (now < next_unknown_at_) return;
        next_unknown_at_ = now + std::chrono::minutes(1);
        unknown_.raise(
            fmt::format("{} leads to the hostname {}, which the name servers do not know",
                        format_name(query.question()),
                        format_name(query.name())),
            std::chrono::minutes(10));
    }

    void reply(const ForwardedQuery& query, const Relayed& relayed) {
        note_unknown_hostname(query, *relayed.answer);
        const auto made = relay(query, relayed);
        if (made.forward) return;
        const auto& transport = query.source->transport();
        auto& counters = state_.replies[transport.tls ? 2 : transport.tcp ? 1 : 0];
        if (query.source->reply(query, Octets(buffer_).first(made.bytes))) {
            counters.count_response(made);
        } else {
            counters.dropped_send.add();
        }
    }

    Reply relay(const ForwardedQuery& query, const Relayed& relayed) {
        const ReadSection section;
        std::optional<ForwardedQuery> next;
        const auto made = state_.responder.relay(query, relayed, buffer_, random_, next);
        if (!next) return made;
        if (!next->has_gap) {
            follow_ups_.push_back(std::move(*next));
            return made;
        }
        return state_.options.gaps->add(*next) ? made : state_.responder.give_up(query, buffer_);
    }

    State& state_;
    Secrets secrets_;
    Random random_{secrets_.next()};
    Poller poller_;
    ForwardCache cache_;
    std::unordered_map<PendingQueries::AttemptId, Call> calls_;
    coord::Fault loop_{"dns.forward", "dns_forward_loop", coord::Severity::notice};
    coord::Fault unknown_{"dns.forward", "dns_hostname_unknown", coord::Severity::notice};
    Clock::time_point next_unknown_at_;
    // If the agent has replaced the host's name servers, its programs have lost that name.
    coord::Fault hidden_{"dns.forward",
                         "dns_answer_filtered",
                         ::access(agent::config::earlier_resolv_conf, F_OK) == 0
                             ? coord::Severity::problem
                             : coord::Severity::notice};
    PendingQueries table_;
    // Queries whose CNAMEs lead through our zones to another outside name. table_ takes them at the
    // end of the turn.
    std::vector<ForwardedQuery> follow_ups_;
    std::uint64_t evicted_ = 0;
    std::size_t most_calls_ = 0;  // since the last trim_memory()
    std::array<std::uint8_t, message_bytes_max> buffer_{};
};

// The stub of systemd-resolved may forward to this agent, so use its upstream servers instead.
std::vector<ServerAddress> system_servers() {
    auto servers = parse_resolv_conf(read_whole("/etc/resolv.conf"));
    const auto stub = parse_ip("127.0.0.53");
    const bool is_stub = std::any_of(servers.begin(), servers.end(), [&](const auto& server) {
        return server.address == *stub;
    });
    if (!is_stub) return servers;
    auto own = parse_resolv_conf(read_whole("/run/systemd/resolve/resolv.conf"));
    return own.empty() ? servers : own;
}

Forwarder::Forwarder(ForwarderOptions options, ForwardInbox& inbox, const Responder& responder)
    : state_(std::make_unique<State>(std::move(options), inbox, responder)) {
    if (ares_library_init(ARES_LIB_INIT_ALL) != ARES_SUCCESS) {
        throw std::system_error(ENOMEM, std::generic_category(), "c-ares");
    }
}

Forwarder::~Forwarder() { ares_library_cleanup(); }

void Forwarder::run() {
    auto& state = *state_;
    while (!state.stopping.load(std::memory_order_relaxed)) {
        try {
            const auto loop = std::make_unique<State::Loop>(state);
            loop->run();
        } catch (const std::exception& escaped) {
            state.restarts.add();
            coord::logger("dns.forward").error("forwarder restarts why=\"{}\"", escaped.what());
            ::poll(nullptr, 0, restart_pause_ms);
        }
    }
}

void Forwarder::request_stop() {
    state_->stopping.store(true, std::memory_order_relaxed);
    const std::uint64_t one = 1;
    [[maybe_unused]] const auto written = ::write(state_->inbox.wake(), &one, sizeof one);
}

std::vector<coord::Metric> Forwarder::metrics() const {
    auto metrics = state_->metrics.read();
    append(metrics, state_->counters.pending.metrics.read());
    for (const auto& counters : state_->replies) append(metrics, counters.metrics.read());
    return metrics;
}

}  // namespace dns
