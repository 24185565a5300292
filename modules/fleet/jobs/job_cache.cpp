#include "modules/fleet/jobs/job_cache.hpp"

#include <random>
#include <utility>

namespace agent::jobs {
namespace {

constexpr std::chrono::seconds catch_up_patience{5};

// Below 2^53, so that JavaScript can count on.
std::uint64_t random_stamp() {
    constexpr std::uint64_t ranges = 1U << 19U;
    return (std::random_device()() % ranges + 1) << 32U;
}

}  // namespace

JobCache::JobCache(coord::Client& client, std::function<std::int64_t()> clock_ms)
    : client_(client), clock_ms_(std::move(clock_ms)), first_stamp_(random_stamp()) {}

coord::TreeCacheCallbacks JobCache::callbacks() {
    const auto put = [this](const coord::CachedZnode& znode) {
        const auto taken = index_.put(znode);
        taken.failed() ? skipped_.add(znode.path, taken.why()) : skipped_.forget(znode.path);
    };
    const auto removed = [this](std::string_view path, coord::Zxid) {
        skipped_.forget(path);
        index_.remove(path, clock_ms_());
    };
    return {put, removed, [this](coord::Zxid) { settled(); }};
}

void JobCache::start() {
    for (auto* cache : {&jobs_, &tasks_, &progress_}) cache->start();
    forgetting_.start_asleep();
    forgetting_.wake_after(forget_every);
}

void JobCache::stop() {
    for (auto* cache : {&jobs_, &tasks_, &progress_}) cache->stop();
    forgetting_.stop();
    for (auto& waiter : waiters_) waiter.timer.cancel();
}

void JobCache::settled() {
    for (const auto& subscriber : subscribers_) subscriber();
    for (auto& waiter : waiters_)
        if (waiter.is_changed()) waiter.timer.cancel();
}

void JobCache::forget() {
    index_.forget(clock_ms_());
    settled();
}

coord::Task<bool> JobCache::catch_up() {
    const auto zxid = client_.last_zxid();
    const auto jobs = co_await jobs_.reached(zxid, catch_up_patience);
    if (!jobs) co_return false;
    const auto tasks = co_await tasks_.reached(zxid, catch_up_patience);
    co_return tasks&& is_synced();
}

coord::Task<bool> JobCache::catch_up_with_progress() {
    const auto progress = co_await progress_.reached(client_.last_zxid(), catch_up_patience);
    if (!progress) co_return false;
    co_return co_await catch_up();
}

std::uint64_t JobCache::own(std::uint64_t stamp) const {
    return stamp >= first_stamp_ && stamp <= index_.stamp() ? stamp : 0;
}

coord::Task<bool> JobCache::wait(std::function<bool()> is_changed,
                                 std::chrono::milliseconds patience) {
    if (is_changed()) co_return true;
    if (waiters_.size() >= cache_waiters_max) {
        refused_.add();
        co_return false;
    }
    waiters_.push_front({std::move(is_changed), boost::asio::steady_timer(client_.io(), patience)});
    const auto waiter = waiters_.begin();
    co_await waiter->timer.async_wait(coord::use_tuple);
    waiters_.erase(waiter);
    co_return true;
}

}  // namespace agent::jobs
