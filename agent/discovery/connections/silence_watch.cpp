// Tested by: tests/system/close_dead_test.py

#include "agent/discovery/connections/silence_watch.hpp"

#include "agent/base/net/connect.hpp"
#include "agent/discovery/connections/closing.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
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

// The connections of one test. They begin one after the other, and all wait until its end.
struct TestConnections {
    TestConnections(boost::asio::io_context& io, host::Prober& of_host, net::HostPort peer)
        : prober(of_host), to(std::move(peer)), pause(io) {}

    host::Prober& prober;
    const net::HostPort to;
    boost::asio::steady_timer pause;
    int waiting = 0;
    Silence::Outcome outcome = Silence::Outcome::timed_out;
    std::chrono::microseconds round_trip{0};
    bool has_ended = false;
};

coord::Task<void> add_test_connection(std::shared_ptr<TestConnections> test,
                                      std::chrono::milliseconds timeout) {
    host::PortTest port{test->to, timeout};
    const auto tried = co_await test->prober.test(port);
    if (tried.answer == host::PortAnswer::silent || test->outcome != Silence::Outcome::timed_out) {
        if (--test->waiting == 0 && test->pause.expiry() == Silence::Time::max())
            test->pause.cancel();
        co_return;
    }
    const bool is_open = tried.answer == host::PortAnswer::open;
    test->outcome = is_open ? Silence::Outcome::accepted : Silence::Outcome::failed;
    test->round_trip = tried.took;
    // The first connection after an outage includes the wait for ARP or for a retransmission.
    if (is_open && tried.took > Silence::timeout_min / 3) {
        port.timeout -= std::chrono::floor<std::chrono::milliseconds>(tried.took);
        const auto retried = co_await test->prober.test(port);
        if (retried.answer == host::PortAnswer::open)
            test->round_trip = std::min(tried.took, retried.took);
    }
    test->has_ended = true;
    test->pause.cancel();
}

}  // namespace

SilenceWatch::SilenceWatch(boost::asio::io_context& io,
                           SilenceNeeds needs,
                           SilenceRules rules,
                           const catalog::Publication* restored)
    : io_(io),
      needs_(needs),
      closes_dead_(rules.close_dead),
      silence_(std::move(rules)),
      lister_(needs.threads.make_executor(1)),
      watching_(io,
                "silence",
                {.every = timeouts_read_every},
                [this](const auto& run) { return watch(run); }),
      closing_(io, "close connections", {}, [this](const auto& run) { return close_some(run); }) {
    if (restored != nullptr) publish(*restored);
}

void SilenceWatch::publish(const catalog::Publication& publication) {
    silence_.publish(publication, std::chrono::steady_clock::now());
}

void SilenceWatch::start() {
    closing_.start_asleep();
    if (closes_dead_) closing_.wake();
    watching_.start();
}

void SilenceWatch::stop() {
    watching_.stop();
    closing_.stop();
}

coord::Task<void> SilenceWatch::watch(coord::Loop::Run run) {
    const auto timeouts = needs_.network.count_tcp_timeouts();
    const auto now = std::chrono::steady_clock::now();
    const auto need = silence_.need(now);
    const bool has_reason = need != Silence::Need::none || !timeouts || timeouts != timeouts_seen_;
    if (need == Silence::Need::urgent || (has_reason && now >= next_look_)) {
        timeouts_seen_ = timeouts;
        co_await look(run);
    }
    if (!run.has_ended()) tell_change();
}

coord::Task<void> SilenceWatch::look(coord::Loop::Run run) {
    Silence::Look look{.at = std::chrono::steady_clock::now()};
    const auto suspects = silence_.suspects();
    std::chrono::nanoseconds cost{};
    const auto list = [&] {
        const auto began = needs_.clocks.thread_time();
        look.has_containers = !suspects.empty() && needs_.network.has_container_links();
        auto listed = needs_.network.visit_connections([&](const auto& connection) {
            if (connection.retransmits || suspects.contains(connection.peer))
                look.peers[connection.peer].add(connection);
        });
        cost = needs_.clocks.thread_time() - began;
        return listed;
    };
    const auto listed = co_await coord::on_disk(*lister_, list);
    if (run.has_ended()) co_return;
    next_look_ = std::max(next_look_, look.at - listing_credit_max) + pause_per_listing_time * cost;
    cannot_look_ = listed ? "" : net::sentence(listed.error());
    if (!listed) co_return;
    auto steps = silence_.judge(look);
    tell_change();
    for (const auto& test : steps.tests) coord::spawn(io_, "test connections", run_test(run, test));
    to_close_.merge(steps.to_close);
    if (!to_close_.empty()) closing_.wake();
}

coord::Task<void> SilenceWatch::run_test(coord::Loop::Run run, Silence::Test test) {
    if (run.has_ended()) co_return;
    const net::HostPort to{test.to.address().to_string(), test.to.port()};
    const auto state = std::make_shared<TestConnections>(io_, needs_.prober, to);
    for (int left = connections_per_test; left > 0 && !state->has_ended; --left) {
        ++state->waiting;
        const auto until_end = test.timeout + (left - 1) * test.timeout / 4;
        coord::spawn(io_, "test connection", add_test_connection(state, until_end));
        state->pause.expires_after(left > 1 ? test.timeout / 4 : test.timeout);
        co_await state->pause.async_wait(coord::use_tuple);
        if (run.has_ended()) co_return;
    }
    // A connection that the prober's budget has delayed does not prove silence.
    state->pause.expires_at(Silence::Time::max());
    if (!state->has_ended && state->waiting > 0) co_await state->pause.async_wait(coord::use_tuple);
    if (run.has_ended()) co_return;
    silence_.report(test.to, state->outcome, state->round_trip, std::chrono::steady_clock::now());
    watching_.wake();
}

// An empty request shows whether closing is possible: at the start, and after a failure.
coord::Task<void> SilenceWatch::close_some(coord::Loop::Run run) {
    CloseRequest request{::geteuid(), ::getpid()};
    while (!to_close_.empty() && request.dead.size() < dead_endpoints_max)
        request.dead.insert(to_close_.extract(to_close_.begin()));
    boost::asio::steady_timer pause(io_, hook_goes_first_by);
    co_await pause.async_wait(coord::use_tuple);
    if (run.has_ended()) co_return;
    const auto closed = co_await needs_.hook_table.ask(close_verb, encode(request));
    if (run.has_ended()) co_return;
    cannot_close_ = closed.error;
    if (!to_close_.empty()) closing_.wake();
    if (!cannot_close_.empty()) closing_.wake_after(pause_after_failed_closing);
    if (!closed.value || *closed.value == nothing_closed) co_return;
    const auto& first = request.dead.begin()->first;
    coord::logger("agent.connections")
        .info("closed connections to dead instances instances={} first={} {}",
              request.dead.size(),
              net::format(net::HostPort{first.address().to_string(), first.port()}),
              *closed.value);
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
