#include "modules/fleet/shares/worker.hpp"

#include <algorithm>
#include <utility>

namespace agent::shares {
namespace {

using Clock = std::chrono::steady_clock;

constexpr int doubtful_percent = 70;  // of the session timeout without a proof
constexpr int lost_percent = 90;
constexpr int looks_per_timeout = 20;
constexpr std::chrono::milliseconds retry_after{200};
constexpr std::chrono::milliseconds list_every{100};  // while no part is free

}  // namespace

Worker::Worker(coord::Client& client, const JoinRequest& join_request, ProgramControl programs)
    : client_(client),
      programs_(std::move(programs)),
      membership_(client, join_request, true),
      changes_(client, SharePaths(join_request.share).root + "/"),
      lease_(client),
      guard_timer_(client.io()) {}

coord::Task<coord::Error> Worker::run() {
    while (!is_over_) {
        const auto refused = co_await join();
        if (refused) co_return refused;
        if (is_over_) break;
        const bool is_proven = co_await lease_.begin(membership_.path());
        if (is_proven) co_await serve();
        if (!is_over_) co_await pause(retry_after);
    }
    lease_.end();
    if (!membership_.path().empty()) co_await membership_.leave(work_.done);
    co_return coord::Error();
}

coord::Task<coord::Error> Worker::join() {
    while (!is_over_) {
        const auto before = membership_.path();
        const auto refused = co_await membership_.join();
        if (membership_.path() != before) work_.done.clear();  // Others may have had these since.
        if (!coord::is_temporary(refused) || client_.state() == coord::SessionState::closed)
            co_return is_over_ ? coord::Error() : refused;
        co_await pause(retry_after);
    }
    co_return coord::Error();
}

// Ends when no program runs any more.
coord::Task<void> Worker::serve() {
    is_in_doubt_ = false;
    is_serving_ = is_guarding_ = true;
    programs_.allow_until(lease_.runs_out_at(lost_percent));
    coord::spawn(client_.io(), "guard parts", guard());
    co_await follow_plan();
    stop_all();
    while (!is_idle()) co_await changes_.since(changes_.count());
    is_serving_ = false;
    guard_timer_.cancel();
    while (is_guarding_) co_await changes_.since(changes_.count());
}

coord::Task<void> Worker::follow_plan() {
    while (!is_over_ && !is_in_doubt_) {
        const auto seen = changes_.count();
        const auto told = work_;
        const auto assignment = co_await membership_.step(told);
        if (!assignment && assignment.error() == coord::Errc::no_node) lease_.end();
        if (!is_certain()) doubt();
        if (!assignment) {
            co_await pause(retry_after);
            continue;
        }
        for (const auto part : told.done) work_.done.erase(part);
        is_over_ = is_over_ || assignment->is_finished;
        if (is_over_ || is_in_doubt_) break;
        follow(*assignment);
        if (assignment->is_short) co_await pause(list_every);
        co_await changes_.since(seen);
    }
}

// A part that is ours again while its program stops starts anew once that has ended.
void Worker::follow(const Assignment& assignment) {
    for (const auto part : work_.running)
        if (!assignment.fences.contains(part) && stopping_.insert(part).second)
            programs_.stop(part);
    for (const auto& [part, fence] : assignment.fences)
        if (!work_.done.contains(part) && work_.running.insert(part).second)
            programs_.start(part, fence);
}

// Runs beside follow_plan(), which may wait for the core for a long time.
coord::Task<void> Worker::guard() {
    while (is_serving_) {
        const auto end = lease_.runs_out_at(lost_percent);
        const auto now = Clock::now();
        programs_.allow_until(end);
        if (!is_certain()) doubt();
        if (now >= end) programs_.kill_all();
        const auto next = now + client_.session_timeout() / looks_per_timeout;
        guard_timer_.expires_at(now < end ? std::min(next, end) : next);
        co_await guard_timer_.async_wait(coord::use_tuple);
    }
    is_guarding_ = false;
    changes_.add();
}

bool Worker::is_certain() const { return Clock::now() < lease_.runs_out_at(doubtful_percent); }

void Worker::doubt() {
    if (!std::exchange(is_in_doubt_, true) && !is_idle()) programs_.lost();
    stop_all();
    changes_.add();
}

void Worker::stop_all() {
    for (const auto part : work_.running)
        if (stopping_.insert(part).second) programs_.stop(part);
}

void Worker::ended(Part part, bool is_done) {
    work_.running.erase(part);
    stopping_.erase(part);
    if (is_done) work_.done.insert(part);
    changes_.add();
}

void Worker::stop() {
    is_over_ = true;
    if (!is_serving_) lease_.end();
    stop_all();
    changes_.add();
}

coord::Task<void> Worker::pause(std::chrono::milliseconds time) {
    boost::asio::steady_timer timer(client_.io(), time);
    co_await timer.async_wait(coord::use_tuple);
}

}  // namespace agent::shares
