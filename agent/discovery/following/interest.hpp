#pragma once
// Remembers what the host has asked for, and until when each is followed.
//
// Fed by:  Following.
// Thread:  agent. Pure: the time is an argument. It is monotonic, and saved as what is left of it, so
//          a wrong clock changes nothing.
// Holds:   at most `follow_max` subjects are wanted, and as many are remembered as asked once.

#include "agent/discovery/following/subject.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace agent::following {

class Interest {
public:
    using TimePoint = std::chrono::steady_clock::time_point;
    using Saved = std::vector<std::pair<std::string, std::int64_t>>;

    Interest(std::chrono::milliseconds keep, std::size_t follow_max)
        : keep_(keep), follow_max_(follow_max) {}

    // Notes a question. Returns whether there was an earlier one. Those within `one_question` count
    // as one: a program asks for A and AAAA, or tries several names.
    bool is_asked_again(const Subject& subject, TimePoint now, std::chrono::seconds one_question);
    // Wants the subject for the whole time again. Returns false if too many are wanted.
    bool want(const Subject& subject, TimePoint now);
    // Renews what is in use. Returns what is no longer wanted.
    std::vector<Subject> expire(TimePoint now, const std::function<bool(const Subject&)>& is_used);

    [[nodiscard]] bool is_wanted(const Subject& subject) const { return until_.contains(subject); }
    [[nodiscard]] std::size_t size() const { return until_.size(); }

    [[nodiscard]] Saved save(TimePoint now) const;
    // Returns what is wanted.
    std::vector<Subject> restore(const Saved& saved, TimePoint now);

private:
    using Times = std::map<Subject, TimePoint>;

    std::chrono::milliseconds keep_;
    std::size_t follow_max_;
    Times until_;
    Times asked_at_;
    std::deque<Times::iterator> asked_in_order_;
};

}  // namespace agent::following
