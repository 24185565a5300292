#pragma once
// Decides which instances to test, which to leave out on this host, and whose connections to close.
//
// Fed by:  SilenceWatch, with the catalog, this host's sockets, and the outcome of each test.
// Thread:  agent. Pure: time is an argument.
// Holds:   an instance is tested if a socket retransmits to it or has failed to connect, or if it
//          has left the answers and connections to it remain. It is dead if the test times out and
//          no socket has heard from it meanwhile. An instance in the answers that is dead or refuses
//          is unreachable until it accepts a connection. Only connections to a dead instance are
//          closed, unless it is the last of a service.

#include "agent/base/model/problem.hpp"
#include "agent/discovery/connections/answered.hpp"
#include "agent/discovery/connections/close_request.hpp"
#include "agent/discovery/connections/unreachable.hpp"
#include "coord/base/metrics.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace agent::connections {

struct SilenceRules {
    std::string node = {};            // this host
    verdict::Question question = {};  // as dns_question()
    bool close_dead = false;
    // A lost host has left the answers by then, so this host does not report it too.
    std::chrono::milliseconds problem_after{15'000};
    AnsweredEndpoints::FindCorrected find_corrected = {};
};

class Silence {
public:
    using Time = std::chrono::steady_clock::time_point;

    static constexpr std::chrono::milliseconds timeout_min{300};
    static constexpr std::chrono::milliseconds timeout_max{10'000};
    static constexpr std::chrono::milliseconds pause_in_answers{500};  // between two tests
    static constexpr std::chrono::milliseconds pause_when_gone{2'000};
    // A drained instance may keep idle connections for days, and every client's host tests it.
    static constexpr unsigned frequent_tests_max = 10;
    static constexpr std::chrono::seconds pause_while_it_lives{30};
    // Every host whose clients have failed tests an instance that refuses.
    static constexpr std::chrono::milliseconds pause_while_it_refuses{4'000};
    static constexpr std::chrono::milliseconds pause_per_unreachable{10};  // 100 tests a second
    // A program may fail all day at a port that no instance has.
    static constexpr std::chrono::milliseconds pause_per_guess{100};
    static constexpr std::chrono::seconds guess_pause_max{30};
    static constexpr std::size_t suspects_max = 100'000;
    static constexpr std::size_t tests_max = 256;            // at once
    static constexpr std::size_t unreachable_hosts_max = 4;  // in problems()
    static constexpr std::size_t unreachable_metrics_max = 100;

    // All sockets to one endpoint.
    struct Peer {
        bool is_connected = false;  // a program has one of them open
        bool retransmits = false;
        Time heard = Time::min();
        std::chrono::microseconds round_trip{0};  // the longest

        void add(const host::TcpConnection& connection);
    };
    struct Look {
        Time at = {};                               // when it began
        std::map<host::Endpoint, Peer> peers = {};  // of suspects(), and those that retransmit
        bool has_containers = false;                // their sockets are not in `peers`
    };
    struct Test {
        host::Endpoint to;
        std::chrono::milliseconds timeout;  // of each of its connections
    };
    enum class Outcome : std::uint8_t { accepted, timed_out, refused, no_route, untried };
    struct Steps {
        std::vector<Test> tests;  // report each
        DeadEndpoints to_close;
    };
    enum class Need : std::uint8_t { none, due, urgent };

    explicit Silence(SilenceRules rules) : rules_(std::move(rules)), answered_(rules_.question) {}

    void publish(const catalog::Publication& publication, Time now);
    // A program has failed to connect to these. `is_guess`: it may have been another port of their
    // address; then only a refusal counts, and it is not reported. Report each of the tests.
    std::vector<Test> suspect(const std::set<host::Endpoint>& failed, bool is_guess, Time now);
    // Returns the endpoints at which a program may have failed, unless they were returned lately.
    std::set<host::Endpoint> guess(const boost::asio::ip::address& address, Time now);
    void forget_guesses();
    // Whether it needs a look, even if no socket has begun to retransmit.
    [[nodiscard]] Need need(Time now) const;
    [[nodiscard]] std::set<host::Endpoint> suspects() const;
    Steps judge(const Look& look);
    void report(const host::Endpoint& to,
                Outcome outcome,
                std::chrono::microseconds round_trip,
                Time now);

    // Returns nothing if the unreachable endpoints are the same as at the last call.
    std::optional<Unreachable> take_change();
    [[nodiscard]] Problems problems(Time now) const;
    [[nodiscard]] std::vector<coord::Metric> metrics() const;
    [[nodiscard]] const AnsweredEndpoints& answered() const { return answered_; }
    [[nodiscard]] const std::set<host::Endpoint>& unreachable() const { return unreachable_; }

private:
    enum class Phase : std::uint8_t { waiting, testing, timed_out };
    struct Suspect {
        Phase phase = Phase::waiting;
        Time next = {};              // only a look that begins then or later counts
        Time tested = {};            // when its last test began
        unsigned deaths = 0;         // tests in a row that have found it dead
        unsigned survivals = 0;      // tests in a row that have not timed out
        bool has_just_gone = false;  // from the answers, and was not tested since
        bool has_failed = false;     // for a program, and was not tested since
        bool was_gone = false;       // when its last test began; then that test leaves nothing out
        bool was_last = false;       // of a service, so its connections were left open
        bool is_guess = false;
        bool refuses = false;  // these three: only while it is unreachable
        Time unreachable_since = {};
        std::string node = {};
    };
    struct GuessPause {
        Time until;
        std::chrono::milliseconds length{0};
    };

    void conclude(const host::Endpoint& to, Suspect& suspect, const Look& look, Steps& steps);
    bool follow(const host::Endpoint& to, Suspect& suspect, const Look& look, Steps& steps);
    Test begin_test(const host::Endpoint& to, Suspect& suspect, const Peer& peer, Time now);
    void pause(const host::Endpoint& to, Suspect& suspect, Time now) const;
    void leave_out(const host::Endpoint& to, Suspect& suspect, bool refuses, Time now);
    void take_back(const host::Endpoint& to);

    SilenceRules rules_;
    AnsweredEndpoints answered_;
    std::map<host::Endpoint, Suspect> suspects_;
    std::set<host::Endpoint> unreachable_;  // they are suspects, and in the answers
    std::map<boost::asio::ip::address, GuessPause> guess_pauses_;
    // Of earlier tests. A socket that is still connecting has measured none.
    std::map<host::Endpoint, std::chrono::microseconds> round_trips_;
    std::set<std::string> changed_services_;
    std::size_t tests_ = 0;  // in progress
};

}  // namespace agent::connections
