#pragma once
// Decides which problems of the overview a person must be told, and when they have ended.
//
// Fed by:  Alerter, with the whole overview, once a second.
// Thread:  agent; it has no clock.
// Holds:   a problem has one alert, and a second one if its service goes down later. Each alert has
//          an end, and no two have the same id. A group of problems gets `alike_max` alerts a
//          minute, and one more for all the rest.

#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/status/overview/overview.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace agent::alerts {

struct Moment {
    std::chrono::steady_clock::time_point now;
    std::int64_t now_ms = 0;  // since 1970
};

class OpenAlerts {
public:
    static constexpr std::size_t alike_max = 5;
    static constexpr std::size_t alerts_max =
        30;  // then only summaries, so that all fit into a bulletin

    // Takes over from an earlier master. `findings`: those of release 0.3.0 say what it has told.
    OpenAlerts(const std::vector<bulletins::Alert>& alerts,
               const std::vector<bulletins::Finding>& findings,
               const overview::Overview& overview,
               Moment at);

    // `after`: how long a problem must last, unless its service is down.
    void review(const overview::Overview& overview, std::chrono::milliseconds after, Moment at);
    // Returns the news for a person. A beginning comes before its end.
    [[nodiscard]] std::vector<bulletins::Alert> untold() const;
    // `alert`: one of untold().
    void told(const bulletins::Alert& alert);
    [[nodiscard]] std::vector<bulletins::Alert> all() const;

private:
    using Time = std::chrono::steady_clock::time_point;
    using Duration = std::chrono::steady_clock::duration;
    using Lines = std::vector<const overview::Line*>;

    struct Open {
        bulletins::Alert alert;
        std::set<std::string> keys;  // of its problems
        Time opened = {};            // long ago, if an earlier master has opened it
        Time ended = Time::max();    // or when this master has taken over an ended one
    };
    struct Problem {
        Duration wrong_for{};  // without the times of planned work and starts
        Duration down_for{};
        Time wrong_at = Time::min();  // the last review that has seen it so
        Time down_at = Time::min();
        Time kept_until = {};  // It has not ended if it is back by then.
        Time down_until = {};
        Time planned_until = {};  // Its checks need time to notice the end of planned work.
    };

    void adopt(const bulletins::Finding& finding, const overview::Overview& overview);
    void fill_summaries(const overview::Overview& overview);
    std::map<std::string, const overview::Line*> note(const overview::Overview& overview, Time now);
    void close_ended(Moment at);
    [[nodiscard]] bool is_covered(const std::string& key, const overview::Line& line) const;
    void open(const std::string& group, const Lines& lines, Moment at);
    void add(Open open, Moment at);

    std::vector<Open> open_;
    std::map<std::string, Problem> problems_;          // by key
    std::map<std::string, std::vector<Time>> opened_;  // single alerts of the last minute, by group
    Time reviewed_;
};

}  // namespace agent::alerts
