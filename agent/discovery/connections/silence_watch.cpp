// Tested by: tests/system/close_dead_test.py

#include "agent/discovery/connections/silence_watch.hpp"

#include "agent/base/net/connect.hpp"
#include "agent/discovery/connections/closing.hpp"
#include "coord/base/log.hpp"

#include <algorithm>
#include <ctime>
#include <deque>
#include <net/if.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace agent::connections {
namespace {

constexpr std::chrono::milliseconds timeouts_read_every{100};
constexpr std::chrono::seconds pause_after_failed_closing{10};
// A program connects again at once, so the hook must have left the instance out by then.
constexpr std::chrono::milliseconds hook_goes_first_by{30};
constexpr int pause_per_listing_time = 40;
constexpr std::chrono::seconds listing_credit_max{10};  // a quiet time pays for lists after it
// With 5 % of the packets lost in each direction, all of three fail once in 1,000 tests.
constexpr int connections_per_test = 5;

std::chrono::nanoseconds time_of_this_thread() {
    ::timespec time{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

// Docker, Podman and LXC name their ends of a container's link "veth…", systemd-nspawn "ve-…".
bool has_container_links() {
    auto* const all = ::if_nameindex();
    if (all == nullptr) return false;
    bool found = false;
    for (const auto* one = all; one->if_name != nullptr; ++one)
        found = found || std::string_view(one->if_name).starts_with("ve");
    ::if_freenameindex(all);
    return found;
}

// The connections of one test. They begin one after the other, and all wait until its end.
struct TestConnections {
    explicit TestConnections(boost::asio::io_context& io) : pause(io) {}

    boost::asio::steady_timer pause;
    std::deque<boost::asio::ip::tcp::socket> sockets;
    Silence::Outcome outcome = Silence::Outcome::timed_out;
    std::chrono::microseconds round_trip{0};
    bool has_ended = false;
};

std::chrono::microseconds microseconds_since(std::chrono::steady_clock::time_point time) {
    return std::chrono::ceil<std::chrono::microseconds>(std::chrono::steady_clock::now() - time);
}

coord::Task<void> add_test_connection(std::shared_ptr<TestConnections> test, net::HostPort to) {
    if (test->has_ended) co_return;
    const auto began = std::chrono::steady_clock::now();
    auto& socket = test->sockets.emplace_back(test->pause.get_executor());
    const auto tried = co_await net::connect(socket, to, net::Reach::outsiders);
    // "No route to host" is the timeout of ARP.
    const bool is_silence =
        tried.code() == std::errc::host_unreachable || tried.code() == std::errc::timed_out;
    if (is_silence || test->has_ended || test->outcome != Silence::Outcome::timed_out) co_return;
    test->outcome = tried.failed() ? Silence::Outcome::failed : Silence::Outcome::accepted;
    test->round_trip = microseconds_since(began);
    // The first connection after an outage includes the wait for ARP or for a retransmission.
    if (!tried.failed() && test->round_trip > Silence::timeout_min / 3) {
        const auto again = std::chrono::steady_clock::now();
        auto& second = test->sockets.emplace_back(test->pause.get_executor());
        const auto retried = co_await net::connect(second, to, net::Reach::outsiders);
        if (!retried.failed())
            test->round_trip = std::min(test->round_trip, microseconds_since(again));
    }
    test->has_ended = true;
    test->pause.cancel();
}

}  // namespace

SilenceWatch::SilenceWatch(boost::asio::io_context& io,
                           RootWork& root,
                           SilenceRules rules,
                           const catalog::Publication* restored)
    : io_(io), silence_(std::move(rules)), root_(root), timer_(io) {
    if (restored != nullptr) publish(*restored);
    if (root_.settings().connections.close_dead) next_empty_request_.emplace();
}

void SilenceWatch::publish(const catalog::Publication& publication) {
    silence_.publish(publication, std::chrono::steady_clock::now());
}

void SilenceWatch::start() { coord::spawn(io_, "silence", watch()); }

void SilenceWatch::stop() {
    is_stopped_ = true;
    timer_.cancel();
}

coord::Task<void> SilenceWatch::watch() {
    std::optional<std::uint64_t> seen;
    while (!is_stopped_) {
        const auto timeouts = host::count_tcp_timeouts();
        const auto now = std::chrono::steady_clock::now();
        const auto need = silence_.need(now);
        const bool has_reason = need != Silence::Need::none || !timeouts || timeouts != seen;
        if (next_empty_request_ && now >= *next_empty_request_) begin_closing();
        if (need == Silence::Need::urgent || (has_reason && now >= next_look_)) {
            seen = timeouts;
            co_await look();
        }
        if (is_stopped_) break;
        tell_change();
        timer_.expires_after(timeouts_read_every);
        co_await timer_.async_wait(coord::use_tuple);
    }
}

coord::Task<void> SilenceWatch::look() {
    Silence::Look look{.at = std::chrono::steady_clock::now()};
    const auto suspects = silence_.suspects();
    std::chrono::nanoseconds cost{};
    const auto list = [&] {
        const auto began = time_of_this_thread();
        look.has_containers = !suspects.empty() && has_container_links();
        auto listed = host::visit_connections([&](const auto& connection) {
            if (connection.retransmits || suspects.contains(connection.peer))
                look.peers[connection.peer].add(connection);
        });
        cost = time_of_this_thread() - began;
        return listed;
    };
    const auto listed = co_await coord::on_disk(lister_, list);
    if (is_stopped_) co_return;
    next_look_ = std::max(next_look_, look.at - listing_credit_max) + pause_per_listing_time * cost;
    cannot_look_ = listed ? "" : net::sentence(listed.error());
    if (!listed) co_return;
    auto steps = silence_.judge(look);
    tell_change();
    for (const auto& test : steps.tests) coord::spawn(io_, "test connections", run_test(test));
    to_close_.merge(steps.to_close);
    if (!to_close_.empty()) begin_closing();
}

void SilenceWatch::begin_closing() {
    if (!std::exchange(is_closing_, true)) coord::spawn(io_, "close connections", close_all());
}

coord::Task<void> SilenceWatch::run_test(Silence::Test test) {
    const auto state = std::make_shared<TestConnections>(io_);
    const net::HostPort to{test.to.address().to_string(), test.to.port()};
    for (int left = connections_per_test; left > 0 && !state->has_ended; --left) {
        coord::spawn(io_, "test connection", add_test_connection(state, to));
        state->pause.expires_after(left > 1 ? test.timeout / 4 : test.timeout);
        co_await state->pause.async_wait(coord::use_tuple);
    }
    state->has_ended = true;
    boost::system::error_code ignored;
    for (auto& socket : state->sockets) socket.close(ignored);
    silence_.report(test.to, state->outcome, state->round_trip, std::chrono::steady_clock::now());
    timer_.cancel();
}

coord::Task<void> SilenceWatch::close_all() {
    boost::asio::steady_timer pause(io_);
    do {
        CloseRequest request{::geteuid(), ::getpid()};
        while (!to_close_.empty() && request.dead.size() < dead_endpoints_max)
            request.dead.insert(to_close_.extract(to_close_.begin()));
        pause.expires_after(hook_goes_first_by);
        co_await pause.async_wait(coord::use_tuple);
        if (is_stopped_) break;
        const auto closed = co_await root_.ask(close_verb, encode(request));
        cannot_close_ = closed.error;
        if (!closed.value || *closed.value == nothing_closed) continue;
        const auto& first = request.dead.begin()->first;
        coord::logger("agent.connections")
            .info("closed connections to dead instances instances={} first={} {}",
                  request.dead.size(),
                  net::format(net::HostPort{first.address().to_string(), first.port()}),
                  *closed.value);
    } while (!to_close_.empty() && !is_stopped_);
    next_empty_request_.reset();
    if (!cannot_close_.empty())
        next_empty_request_ = std::chrono::steady_clock::now() + pause_after_failed_closing;
    is_closing_ = false;
}

void SilenceWatch::tell_change() {
    auto change = silence_.take_change();
    if (!change) return;
    coord::logger("agent.connections")
        .info("silent instances changed silent={} service={}",
              change->endpoints.size(),
              *change->changed_services.begin());
    if (subscriber_) subscriber_(std::make_shared<const Unreachable>(std::move(*change)));
}

Problems SilenceWatch::problems() const {
    auto problems = silence_.problems(std::chrono::steady_clock::now());
    if (!cannot_look_.empty())
        problems.push_back({.name = "sockets_unknown",
                            .text = "cannot list the sockets of its programs: " + cannot_look_});
    if (!cannot_close_.empty())
        problems.push_back({.name = "closing_failed",
                            .text = "cannot close connections to dead instances: " + cannot_close_,
                            .next_here = "roster resolver status"});
    return problems;
}

}  // namespace agent::connections
