#include "agent/cluster/deadlines/deadline_keeper.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "coord/recipe/update_znode.hpp"

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <utility>

namespace agent::deadlines {
namespace {

constexpr const char* deadlines_root = "/roster/deadlines";
constexpr const char* elapsed_path = "/roster/deadlines/elapsed";
constexpr std::chrono::milliseconds changes_gathered_for{100};  // They share one review.
constexpr std::chrono::milliseconds deadline_pause{1000};

}  // namespace

DeadlineKeeper::DeadlineKeeper(coord::Client& client,
                               std::function<host::BootTime()> boot_time,
                               std::function<std::int64_t()> clock_ms)
    : client_(client),
      boot_time_(std::move(boot_time)),
      clock_ms_(std::move(clock_ms)),
      cache_(client,
             deadlines_root,
             1,
             {[this](const auto& znode) { take_stored(znode); }, [](auto...) {}, [](auto) {}}) {}

void DeadlineKeeper::start() {
    cache_.take_forbidden_root_as_empty();
    cache_.start();
}

void DeadlineKeeper::stop() {
    end();
    cache_.stop();
}

void DeadlineKeeper::begin() {
    own_.reset();
    swept_to_.emplace();
    loop_.start();
}

void DeadlineKeeper::end() {
    loop_.stop();
    due_.clear();
}

bool DeadlineKeeper::watch(const std::string& path, Review review) {
    review_by(path, boot_time_() + changes_gathered_for);
    loop_.wake();
    return reviews_.insert_or_assign(path, std::move(review)).second;
}

bool DeadlineKeeper::forget(const std::string& path) {
    due_.erase(path);
    return reviews_.erase(path) > 0;
}

void DeadlineKeeper::take_stored(const coord::CachedZnode& znode) {
    constexpr ClusterTime latest{std::numeric_limits<std::int64_t>::max() / 2};
    const auto time = decode_fields<ClusterTime>(znode.data).value;
    if (znode.path == elapsed_path && time && *time < latest) stored_ = {*time, boot_time_()};
}

void DeadlineKeeper::review_by(const std::string& path, host::BootTime latest) {
    if (loop_.is_started()) due_.set(path, std::min(due_.find(path).value_or(latest), latest));
}

std::optional<std::string> DeadlineKeeper::take_next(host::BootTime now) {
    if (auto path = due_.first_due(now); path || !swept_to_) return path;
    const auto next = reviews_.upper_bound(*swept_to_);
    return swept_to_ = next == reviews_.end() ? std::nullopt : std::optional(next->first);
}

// A new master also counts the time that its predecessor may have counted without storing it.
coord::Task<void> DeadlineKeeper::keep_time(coord::Loop::Run run) {
    if (!own_) {
        const auto has_read = co_await cache_.reached(client_.last_zxid(), stored_every);
        if (run.has_ended() || !has_read) co_return;
    }
    const auto now = boot_time_();
    const auto time =
        own_ ? own_->at(now) : stored_.at(std::min(now, stored_.taken_at + stored_every));
    own_ = Reading{time, now};
    const coord::ZnodeEdit store = [time](auto& content, const auto&) {
        content = boost::json::serialize(fields_json(time, &Keys::znode));
    };
    // If this fails, a successor continues from an earlier time, which is safe.
    static_cast<void>(co_await coord::update_znode(client_, elapsed_path, store));
}

coord::Task<void> DeadlineKeeper::review(std::string path, coord::Loop::Run run) {
    const Judge is_over = [this, path, run](std::int64_t& until_ms, Deadline& deadline) {
        if (run.has_ended() || until_ms == 0) return false;
        const auto now = boot_time_();
        const auto left = deadline.settle(own_.value().at(now), until_ms, clock_ms_());
        if (left.count() > 0 && reviews_.contains(path)) review_by(path, now + left);
        return left.count() <= 0;
    };
    due_.erase(path);
    const auto review_znode = reviews_.at(path);  // It may be replaced meanwhile.
    const bool is_done = co_await review_znode(path, is_over);
    if (run.has_ended() || is_done || !reviews_.contains(path)) co_return;
    due_.set(path, boot_time_() + deadline_pause);
}

coord::Task<void> DeadlineKeeper::step(coord::Loop::Run run) {
    if (reviews_.empty() || (due_.size() == 0 && !swept_to_)) co_return;
    if (!own_ || boot_time_() - own_->taken_at >= stored_every) co_await keep_time(run);
    if (run.has_ended()) co_return;
    if (!own_ || clock_ms_() == 0) co_return loop_.wake_after(changes_gathered_for);
    const auto now = boot_time_();
    // After a step of the core's time, the times of day that people see are wrong.
    const auto boot_ms = clock_ms_() - now.time_since_epoch().count();
    if (std::abs(boot_ms - boot_ms_) >= until_error_max.count()) {
        boot_ms_ = boot_ms;
        swept_to_.emplace();
    }
    const auto path = take_next(now);
    const auto next = path ? now : due_.next().value_or(now);
    loop_.wake_after(std::min(next - now, deadline_pause));
    if (path) co_await review(*path, run);
}

}  // namespace agent::deadlines
