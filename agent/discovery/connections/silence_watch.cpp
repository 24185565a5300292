// Tested by: tests/system/close_dead_test.py

#include "agent/discovery/connections/silence_watch.hpp"

#include "agent/base/net/connect.hpp"
#include "agent/discovery/connections/hook_report.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <sstream>
#include <utility>

namespace agent::connections {
namespace {

constexpr std::chrono::milliseconds timeouts_read_every{100};
constexpr std::size_t instances_per_step = 10'000;
constexpr std::size_t guessed_addresses_max = 8;  // in one step
constexpr std::size_t guessed_ports_max = 64;  // An address with more is not worth so many tests.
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

Silence::Outcome outcome_of(host::PortAnswer answer) {
    switch (answer) {
        case host::PortAnswer::open: return Silence::Outcome::accepted;
        case host::PortAnswer::refused: return Silence::Outcome::refused;
        case host::PortAnswer::no_route: return Silence::Outcome::no_route;
        case host::PortAnswer::silent: return Silence::Outcome::timed_out;
        case host::PortAnswer::untried: break;
    }
    return Silence::Outcome::untried;
}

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
    test->outcome = outcome_of(tried.answer);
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
                           const config::ConnectionsConfig& config)
    : io_(io),
      needs_(std::move(needs)),
      rules_(std::move(rules)),
      has_hook_(config.is_virtual),
      is_always_on_(config.is_virtual || config.may_close()),
      silence_(rules_),
      metrics_(silence_.metrics()),
      watching_(io, "silence", {.every = timeouts_read_every}, [this](const auto& run) {
          return watch(run);
      }) {
    if (config.close_hung.count() > 0) hung_.emplace(config.close_hung);
}

void SilenceWatch::publish(const catalog::Publication& publication) {
    has_core_ = publication.connected;
    if (!watching_.is_started()) return;
    for (const auto& change : publication.services) unread_.erase(change.either().name);
    silence_.publish(publication, std::chrono::steady_clock::now());
}

void SilenceWatch::publish(const bulletins::Bulletins& bulletins) {
    if (hung_) hung_->take(bulletins.ill.findings, std::chrono::steady_clock::now());
}

void SilenceWatch::start() {
    if (is_always_on_) begin();
}

void SilenceWatch::begin() {
    for (auto& service : needs_.everything().services) unread_[service.after->name] = service.after;
    failures_ = needs_.network.watch_failed_connects();
    if (!lister_) lister_ = needs_.threads.make_executor(1);
    watching_.start();
}

void SilenceWatch::set_decides_answers(bool decides) {
    if (std::exchange(decides_answers_, decides) == decides || is_always_on_) return;
    if (decides) return begin();
    watching_.stop();
    silence_ = Silence(rules_);
    unread_.clear();
    failures_.reset();
    metrics_.store(silence_.metrics());
    if (subscriber_) subscriber_(std::make_shared<const Unreachable>());
}

void SilenceWatch::read_some_services() {
    catalog::Publication some;
    for (std::size_t count = 0; !unread_.empty() && count < instances_per_step;) {
        some.services.push_back({nullptr, std::move(unread_.extract(unread_.begin()).mapped())});
        count += 1 + some.services.back().after->instances.size();
    }
    silence_.publish(some, std::chrono::steady_clock::now());
    if (!unread_.empty()) watching_.wake();
}

void SilenceWatch::follow_failures(const coord::Loop::Run& run) {
    const auto failed = failures_->take(decides_answers_);
    cannot_listen_ = failed ? "" : net::sentence(failed.error());
    if (!failed) return;
    const auto now = std::chrono::steady_clock::now();
    run_tests(run, silence_.suspect(*failed, false, now));
    std::size_t guesses = 0;
    for (const auto& peer : *failed) {
        if (peer.port() != 0 || guesses == guessed_addresses_max) continue;
        auto candidates = silence_.guess(peer.address(), now);
        if (candidates.empty()) continue;
        ++guesses;
        coord::spawn(io_, "find a port", find_port(run, std::move(candidates)));
    }
}

// The kernel has named only the address. The hook knows which of its ports programs use.
coord::Task<void> SilenceWatch::find_port(coord::Loop::Run run,
                                          std::set<host::Endpoint> candidates) {
    if (run.has_ended()) co_return;
    const auto address = candidates.begin()->address();
    if (has_hook_ && address.is_v4()) {
        auto question = std::to_string(address.to_v4().to_uint());
        for (const auto& one : candidates) question += " " + std::to_string(one.port());
        const auto reply = co_await needs_.hook_table.ask(used_verb, std::move(question));
        if (run.has_ended()) co_return;
        std::set<host::Endpoint> used;
        std::istringstream ports(reply.value.value_or(""));
        for (std::uint16_t port = 0; ports >> port;) used.emplace(address, port);
        run_tests(run, silence_.suspect(used, false, std::chrono::steady_clock::now()));
    }
    if (decides_answers_ && candidates.size() <= guessed_ports_max)
        run_tests(run, silence_.suspect(candidates, true, std::chrono::steady_clock::now()));
}

void SilenceWatch::run_tests(const coord::Loop::Run& run, const std::vector<Silence::Test>& tests) {
    for (const auto& test : tests) coord::spawn(io_, "test connections", run_test(run, test));
}

coord::Task<void> SilenceWatch::watch(coord::Loop::Run run) {
    read_some_services();
    follow_failures(run);
    // In each step, because the test of a guess may end after the core is back.
    if (!decides_answers_) silence_.forget_guesses();
    tell_change();
    if (hung_ && has_core_)
        needs_.closer.close(hung_->take_due(
            silence_.answered(), silence_.unreachable(), std::chrono::steady_clock::now()));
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
    run_tests(run, steps.tests);
    needs_.closer.close(std::move(steps.to_close));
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

void SilenceWatch::tell_change() {
    auto change = silence_.take_change();
    if (!change) return;
    coord::logger("agent.connections")
        .info("unreachable instances changed unreachable={} service={}",
              change->endpoints.size(),
              *change->changed_services.begin());
    metrics_.store(silence_.metrics());
    if (subscriber_) subscriber_(std::make_shared<const Unreachable>(std::move(*change)));
}

Problems SilenceWatch::problems() const {
    if (!is_always_on_ && (has_core_ || !decides_answers_)) return {};
    auto problems = silence_.problems(std::chrono::steady_clock::now());
    if (const auto& why = cannot_look_.empty() ? cannot_listen_ : cannot_look_; !why.empty())
        problems.push_back(
            {.name = "sockets_unknown", .text = "cannot list the sockets of its programs: " + why});
    return problems;
}

}  // namespace agent::connections
