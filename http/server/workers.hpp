#pragma once
// Does long work for the http thread, so that no request holds up the others.
//
// Fed by:  ListCache, gzip and Connection, with work on values that do not change meanwhile.
// Thread:  http, and threads of its own, which run only the steps. A mutex guards their queues.
// Holds:   work is a series of short steps. The http thread does them itself, for `budget` in each
//          round of its event loop: most work is over by then. The threads take the rest, a
//          millisecond of a few jobs in turn. A new job waits only for the current turns.
// Fails:   run() throws what a step has thrown.

#include "coord/base/async.hpp"
#include "coord/base/metrics.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <unordered_map>
#include <vector>

namespace coord {
template <class T>
class Awaited;
}

namespace http {

// One less than the processors that this process may use; from 1 to 8.
std::size_t count_spare_processors();

class Workers {
public:
    using Clock = std::chrono::steady_clock;
    using Step = std::function<bool()>;  // Returns true when the work is done.

    explicit Workers(boost::asio::io_context& io,
                     Clock::duration budget = std::chrono::microseconds(400))
        : io_(io), budget_(budget) {}
    ~Workers() { stop(); }
    Workers(const Workers&) = delete;
    Workers& operator=(const Workers&) = delete;

    // Without threads, the http thread does all steps at once.
    void start(std::size_t threads);
    // Joins the threads; unfinished work never ends. Call it when the http thread has stopped, and
    // before its io_context is destroyed.
    void stop();

    coord::Task<void> run(const Step& step);
    // For work whose steps may be too long for the http thread.
    coord::Task<void> run_apart(const Step& step);
    // Runs `make`, unless another coroutine is making `result`: then only waits for that one's end.
    coord::Task<void> run_once(const void* result, const std::function<coord::Task<void>()>& make);

    [[nodiscard]] std::vector<coord::Metric> metrics() const { return metrics_.read(); }

private:
    struct Job;

    bool run_here(const Step& step);
    void work();
    Job* take_job(Job* unfinished);

    boost::asio::io_context& io_;
    const Clock::duration budget_;
    Clock::duration spent_{0};  // in this round of the event loop
    std::unordered_map<const void*, std::weak_ptr<coord::Awaited<bool>>> in_progress_;
    std::vector<std::thread> threads_;
    std::mutex mutex_;
    std::condition_variable has_jobs_;
    std::deque<Job*> new_jobs_;
    std::deque<Job*> begun_jobs_;
    Clock::time_point begun_turn_at_;  // when a begun job had its last turn
    bool is_stopping_ = false;
    coord::MetricSet metrics_;
    coord::Counter handed_over_{metrics_,
                                "roster_http_worker_jobs_total",
                                "Lists, compressions and sends that the HTTP workers took over."};
};

}  // namespace http
