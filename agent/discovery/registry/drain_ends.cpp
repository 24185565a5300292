#include "agent/discovery/registry/drain_ends.hpp"

#include "agent/base/model/service.hpp"

#include <algorithm>
#include <utility>

namespace agent::registry {
namespace {

using std::chrono::milliseconds;

constexpr std::chrono::hours remembered{1};  // how long to remember past ends

milliseconds left_until(std::int64_t until_ms, std::int64_t now_ms) {
    const milliseconds left(std::max(until_ms, std::int64_t{0}) - now_ms);
    return std::clamp(left, milliseconds(0), net::duration_max);
}

}  // namespace

DrainEnds::DrainEnds(coord::Client& client,
                     std::function<std::int64_t()> own_ms,
                     std::function<std::chrono::nanoseconds()> since_boot)
    : client_(client), clock_(client, "/roster/clock", std::move(own_ms), std::move(since_boot)) {}

// A change that we see live was written just now. So the time of its write tells how long the drain
// lasts, even if the servers' clocks differ.
void DrainEnds::note(std::int64_t until_ms, std::int64_t written_ms) {
    if (until_ms == 0 || attached_ != client_.attached_after()) return;
    ends_.try_emplace(until_ms, TimePoint::clock::now() + left_until(until_ms, written_ms));
}

std::optional<DrainEnds::TimePoint> DrainEnds::find(std::int64_t until_ms) {
    const auto found = ends_.find(until_ms);
    if (found != ends_.end()) return found->second;
    if (!clock_.is_known()) {
        if (!std::exchange(is_looking_, true)) clock_.look();
        return std::nullopt;
    }
    const auto left = left_until(until_ms, clock_.now_ms());
    return ends_.emplace(until_ms, TimePoint::clock::now() + left).first->second;
}

bool DrainEnds::is_over(std::int64_t until_ms, TimePoint now) const {
    const auto end = ends_.find(until_ms);
    return end != ends_.end() && end->second <= now;
}

void DrainEnds::forget_old(TimePoint now) {
    std::erase_if(ends_, [now](const auto& one) { return one.second + remembered < now; });
}

}  // namespace agent::registry
