#pragma once
// Pauses between attempts that double up to a limit.
//
// Thread:  any. Pure: the caller has the clock and the random numbers.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <random>

namespace coord {

class Backoff {
public:
    using Pause = std::chrono::milliseconds;

    constexpr Backoff(Pause first, Pause longest) : first_(first), longest_(longest) {}

    // Returns the pause that follows `earlier` others.
    [[nodiscard]] constexpr Pause after(std::size_t earlier) const {
        auto pause = first_;
        for (; earlier > 0 && pause < longest_; --earlier) pause *= 2;
        return std::min(pause, longest_);
    }
    [[nodiscard]] Pause next() { return after(pauses_++); }
    // The same, shortened by up to a half.
    template <class Random>
    [[nodiscard]] std::chrono::microseconds next_with_jitter(Random& random) {
        const auto whole = std::chrono::microseconds(next()).count();
        return std::chrono::microseconds(std::uniform_int_distribution(whole / 2, whole)(random));
    }
    void reset() { pauses_ = 0; }

private:
    Pause first_;
    Pause longest_;
    std::size_t pauses_ = 0;
};

}  // namespace coord
