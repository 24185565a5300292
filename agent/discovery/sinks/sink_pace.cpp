#include "agent/discovery/sinks/sink_pace.hpp"

#include "agent/base/net/short_duration.hpp"

#include <algorithm>

namespace agent::sinks {

SinkPace::SinkPace(std::chrono::milliseconds wait_min, std::chrono::milliseconds wait_max)
    : wait_min_(std::min<std::chrono::milliseconds>(wait_min, recheck)),
      wait_max_(std::min<std::chrono::milliseconds>(wait_max, recheck)) {}

void SinkPace::changed(TimePoint now) {
    if (!changed_at_) changed_at_ = now;
}

void SinkPace::began(TimePoint now) {
    if (changed_at_) is_recheck_ = false;
    changed_at_.reset();
    began_at_ = now;
}

void SinkPace::ended(TimePoint now, Attempt attempt) {
    const auto rest = std::min<TimePoint::duration>(rest_share * (now - began_at_), rest_max);
    rested_at_ = std::max(now + rest, is_recheck_ ? rested_at_.value_or(now) : now + wait_max_);
    is_recheck_ = attempt == Attempt::done;
    if (attempt == Attempt::failed || attempt == Attempt::unserved) {
        again_ = now + retry_.next();
        if (attempt == Attempt::unserved) again_ = std::min(again_, now + recheck);
        return;
    }
    retry_.reset();
    again_ = attempt == Attempt::unfinished ? now + soon : now + recheck;
}

SinkPace::TimePoint SinkPace::next() const {
    if (!changed_at_) return again_;
    const auto ready = *changed_at_ + wait_min_;
    return std::min(again_, rested_at_ ? std::max(ready, *rested_at_) : ready);
}

std::string warn_of_long_wait(const config::SinkConfig& sink) {
    if (std::max(sink.wait_min, sink.wait_max) <= SinkPace::recheck) return {};
    return "the sink " + sink.name + R"( cuts "wait_min" and "wait_max" to )" +
           net::short_duration(SinkPace::recheck) + ", because drains wait for it";
}

}  // namespace agent::sinks
