#include "http/server/workers.hpp"

#include "coord/base/awaited.hpp"
#include "coord/base/reporter.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <exception>
#include <sched.h>

namespace http {
namespace {

constexpr std::chrono::milliseconds job_turn{1};
constexpr std::chrono::milliseconds begun_job_wait_max{4};  // while new jobs keep coming
// Further jobs wait after their first turn: hundreds of half-written lists would take gigabytes.
constexpr std::size_t taking_turns_max = 4;

// Returns true when the work is done. Does at least one step.
bool step_until(const Workers::Step& step, Workers::Clock::time_point end) {
    while (!step())
        if (Workers::Clock::now() >= end) return false;
    return true;
}

}  // namespace

std::size_t count_spare_processors() {
    ::cpu_set_t allowed;
    const int count = ::sched_getaffinity(0, sizeof allowed, &allowed) == 0
                          ? CPU_COUNT(&allowed)
                          : static_cast<int>(std::thread::hardware_concurrency());
    return static_cast<std::size_t>(std::clamp(count - 1, 1, 8));
}

// It lives in the coroutine that waits for it.
struct Workers::Job {
    const Step& step;
    boost::asio::steady_timer done;
    std::exception_ptr thrown = {};
    bool is_begun = false;
};

void Workers::start(std::size_t threads) {
    while (threads_.size() < threads)
        threads_.emplace_back(coord::with_reporter([this] { work(); }));
}

void Workers::stop() {
    {
        const std::lock_guard lock(mutex_);
        is_stopping_ = true;
    }
    has_jobs_.notify_all();
    for (auto& thread : threads_)
        if (thread.joinable()) thread.join();
}

bool Workers::run_here(const Step& step) {
    if (spent_ >= budget_) return false;
    if (spent_.count() == 0) boost::asio::post(io_, [this] { spent_ = {}; });
    const auto start = Clock::now();
    const bool is_done = step_until(step, start + budget_ - spent_);
    spent_ += std::max(Clock::now() - start, Clock::duration(1));
    return is_done;
}

coord::Task<void> Workers::run(const Step& step) {
    if (!run_here(step)) co_await run_apart(step);
}

coord::Task<void> Workers::run_apart(const Step& step) {
    if (threads_.empty()) {
        step_until(step, Clock::time_point::max());
        co_return;
    }
    handed_over_.add();
    Job job{step, boost::asio::steady_timer(io_, Clock::time_point::max())};
    {
        const std::lock_guard lock(mutex_);
        new_jobs_.push_back(&job);
    }
    has_jobs_.notify_one();
    co_await job.done.async_wait(coord::use_tuple);
    if (job.thrown) std::rethrow_exception(job.thrown);
}

coord::Task<void> Workers::run_once(const void* result,
                                    const std::function<coord::Task<void>()>& make) {
    if (const auto other = in_progress_[result].lock()) {
        co_await other->wait();
        co_return;
    }
    const auto end = std::make_shared<coord::Awaited<bool>>(io_);
    in_progress_[result] = end;
    std::exception_ptr thrown;
    try {
        co_await make();
    } catch (const std::exception&) {
        thrown = std::current_exception();
    }
    in_progress_.erase(result);
    end->set(true);
    if (thrown) std::rethrow_exception(thrown);
}

// Returns null when the thread must end.
Workers::Job* Workers::take_job(Job* unfinished) {
    std::unique_lock lock(mutex_);
    if (unfinished != nullptr) {
        const auto before = unfinished->is_begun ? taking_turns_max - 1 : begun_jobs_.size();
        const auto place = static_cast<std::ptrdiff_t>(std::min(before, begun_jobs_.size()));
        begun_jobs_.insert(begun_jobs_.begin() + place, unfinished);
        unfinished->is_begun = true;
    }
    has_jobs_.wait(lock,
                   [this] { return is_stopping_ || !new_jobs_.empty() || !begun_jobs_.empty(); });
    if (is_stopping_) return nullptr;
    const auto now = Clock::now();
    const bool is_begun_due = !begun_jobs_.empty() && now - begun_turn_at_ > begun_job_wait_max;
    auto& queue = new_jobs_.empty() || is_begun_due ? begun_jobs_ : new_jobs_;
    if (&queue == &begun_jobs_) begun_turn_at_ = now;
    auto* job = queue.front();
    queue.pop_front();
    return job;
}

void Workers::work() {
    for (Job* job = take_job(nullptr); job != nullptr; job = take_job(job)) {
        try {
            if (!step_until(job->step, Clock::now() + job_turn)) continue;
        } catch (const std::exception&) {
            job->thrown = std::current_exception();
        }
        boost::asio::post(io_, [done = std::exchange(job, nullptr)] { done->done.cancel(); });
    }
}

}  // namespace http
