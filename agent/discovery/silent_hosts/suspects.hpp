#pragma once
// Decides which hosts are silent. A server suspects a host whose connection has fallen silent, and
// knocks at its ports. If that stays unanswered, it asks the witnesses, which knock too.
//
// Fed by:  SilentHostWatch, with the core's suspicions, the other agents' statements, and the results
//          of knocks.
// Read by: SilentHostWatch.
// Thread:  agent. Pure: time is an argument.
// Holds:   a host is marked if it has answered neither this server nor another witness for more than
//          a second, and no witness hears it. An answer ends the mark, but late if the host flaps.
//          Whoever knocks late counts from the start again.

#include "agent/base/model/fields.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace agent::silent_hosts {

struct Suspicion {
    std::string host = {};
    std::int64_t id = 0;
    std::uint32_t rounds = 0;  // of knocks, for which the host had been silent by then

    bool operator==(const Suspicion&) const = default;
};
struct Observation {
    std::int64_t id = 0;  // of a suspicion
    bool is_silent = false;

    bool operator==(const Observation&) const = default;
};
// The content of /roster/suspects/<node>.
struct Statement {
    std::vector<Suspicion> asks = {};
    std::vector<Observation> saw = {};

    bool operator==(const Statement&) const = default;
};

constexpr auto fields_of(const Suspicion*) {
    return std::tuple{Field{&Suspicion::host, {.znode = "host"}},
                      Field{&Suspicion::id, {.znode = "id"}},
                      Field{&Suspicion::rounds, {.znode = "rounds"}}};
}
constexpr auto fields_of(const Observation*) {
    return std::tuple{Field{&Observation::id, {.znode = "id"}},
                      Field{&Observation::is_silent, {.znode = "silent"}}};
}
constexpr auto fields_of(const Statement*) {
    return std::tuple{Field{&Statement::asks, {.znode = "asks"}},
                      Field{&Statement::saw, {.znode = "saw"}}};
}

class Suspects {
public:
    using Time = std::chrono::steady_clock::time_point;
    using Names = std::set<std::string, std::less<>>;

    static constexpr std::chrono::milliseconds round{100};
    static constexpr std::size_t suspects_max = 100;  // of one server; as many again as a witness
    static constexpr std::size_t statements_max = 64;

    // `can_reach`: whether that host has answered this one's knocks while it was well.
    explicit Suspects(std::function<bool(const std::string& host)> can_reach)
        : can_reach_(std::move(can_reach)) {}

    // On a server: the host's connection has left packets unanswered for so long.
    void suspect(const std::string& host,
                 std::int64_t id,
                 std::chrono::milliseconds unanswered,
                 Time now);
    void acquit(const std::string& host, Time now);  // The connection answers again.
    // The connection has ended. The host may have booted, so a mark waits a while for an answer.
    void note_closed(const std::string& host, Time now);
    void forget(const std::string& host);  // Its session has ended.
    // Takes what another agent says now. Leave out the asks unless this agent is a witness.
    void take(const std::string& node, Statement statement, Time now);
    void forget_statements() { statements_.clear(); }
    void note_marked(const std::string& host, Time now);  // by any server, and not just before

    // Returns the hosts to knock at now, and decides. Call it after every other function.
    std::vector<std::string> take_due(Time now);
    // `is_refusal`: of a port that may have been open. That does not end a silence, because the host
    // may have booted, and its programs may not be running yet.
    void note_answer(const std::string& host, Time now, bool is_refusal = false);
    void note_untried(const std::string& host);  // A knock was not sent in time.

    [[nodiscard]] Time next_due() const;  // Time::max(): never
    [[nodiscard]] Statement statement() const;
    [[nodiscard]] Names marks() const;

private:
    struct Case {
        Time due;
        std::uint32_t rounds = 0;   // in a row without an answer, with those that it began with
        bool is_knocking = false;   // The last round counts at `due`.
        bool has_answered = false;  // since it was last silent
        // Only if this server suspects the host:
        std::int64_t id = 0;
        std::uint32_t asks_at = 0;  // rounds
        bool is_asking = false;
        Time ends = Time::max();  // It is set once the connection has ended.

        [[nodiscard]] bool is_silent() const;
    };
    struct Flapping {
        unsigned marks = 0;
        Time last;
    };

    static bool begin_round(Case& of, Time now);
    void judge(const std::string& host, const Case& of, Time now);
    [[nodiscard]] bool has_lasting_mark(const std::string& host) const;
    void end_mark(const std::string& host, Time now);

    const std::function<bool(const std::string&)> can_reach_;
    std::map<std::string, Case> cases_;
    std::map<std::string, Statement> statements_;  // by node
    std::map<std::string, Time> marks_;            // until then; Time::max(): while it is silent
    std::map<std::string, Flapping> flapping_;
};

}  // namespace agent::silent_hosts
