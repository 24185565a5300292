#include "modules/fleet/jobs/dispatcher.hpp"

#include "agent/cluster/bulletins/bulletins.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/backoff.hpp"
#include "coord/base/log.hpp"
#include "coord/recipe/update_znode.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <optional>
#include <utility>

namespace agent::jobs {

struct Dispatcher::State {
    using Clock = std::chrono::steady_clock;
    static constexpr std::chrono::seconds retry_after{1};
    static constexpr int rest_factor = 9;  // planning takes a tenth of the thread's time at most

    // The transactions of one plan, which are all in flight together.
    struct Round {
        Round(boost::asio::io_context& io, std::size_t size) : open(size), over(io) {}
        std::size_t open;
        std::size_t committed = 0;
        coord::Error error;  // the last one
        coord::Awaited<bool> over;
    };

    State(coord::Client& of_agent, JobCache& shown, coord::Zxid number, DispatcherOptions given)
        : client(of_agent),
          cache(shown),
          fence(static_cast<std::int64_t>(number)),
          options(std::move(given)),
          timer(client.io()) {}

    static coord::Task<void> run(std::shared_ptr<State> self) {
        while (!self->is_ended) {
            if (self->planner)
                co_await self->dispatch();
            else
                co_await self->take_over();
        }
    }

    coord::Task<void> take_over() {
        const std::string root(jobs_root);
        const auto there = co_await client.get_data(root);
        if (is_ended) co_return;
        if (!there) co_return co_await rest(retry_after);
        const auto written_at = static_cast<std::int64_t>(there->stat.mzxid);
        if (!bulletins::may_replace(there->data, written_at, fence)) {
            coord::logger("agent.orders").warn("no turns are given: there is a newer master");
            is_ended = true;
            co_return;
        }
        const auto number = "{\"fence\":" + std::to_string(fence) + "}";
        const auto written = co_await client.set_data(root, number, there->stat.version);
        if (!written) co_return co_await rest(retry_after);
        version = written->version;
        planner.emplace(fence, written->mtime);
    }

    coord::Task<void> dispatch() {
        // The index must have all earlier writes, also those whose replies were lost.
        if (!is_current) is_current = co_await catch_up();
        if (is_ended) co_return;
        if (!is_current || !options.knows_hosts()) co_return co_await idle(retry_after);
        is_woken = false;
        const auto begun = Clock::now();
        auto plan = planner->plan(
            {cache.index(), options.find_host, begun, options.clock_ms(), options.is_forgotten});
        const auto took = Clock::now() - begun;
        if (!plan.empty()) co_return co_await write(std::move(plan));
        co_await rest(took * rest_factor);
        const auto& jobs = cache.index().jobs();
        const bool has_deadlines = std::any_of(
            jobs.begin(), jobs.end(), [](const auto& entry) { return entry.second.is_running(); });
        co_await idle(has_deadlines ? retry_after : sweep_every);
    }

    coord::Task<bool> catch_up() {
        if (std::exchange(is_unsure, false)) {
            const auto synced = co_await client.sync(std::string(jobs_root));
            is_unsure = !synced;
        }
        if (is_unsure || is_ended) co_return false;
        co_return co_await cache.catch_up();
    }

    coord::Task<void> write(std::vector<Transaction> plan) {
        is_current = false;
        const auto round = std::make_shared<Round>(client.io(), plan.size());
        for (auto& ops : plan) {
            ops.insert(ops.begin(), coord::CheckOp{std::string(jobs_root), version});
            coord::spawn(client.io(), "task", commit(round, std::move(ops)));
        }
        co_await round->over.wait();
        if (round->committed > 0) backoff.reset();
        if (round->committed > 0 || is_ended) co_return;
        const auto pause = backoff.next();
        // A single conflict is usual: a host has written its task meanwhile.
        if (!coord::is_conflict(round->error) || pause == retry_after)
            coord::logger("agent.orders")
                .warn("turns not written error={}", round->error.message());
        co_await rest(pause);
    }

    // run() keeps this object alive until the round is over.
    coord::Task<void> commit(std::shared_ptr<Round> round, Transaction ops) {
        const auto done = co_await client.multi(std::move(ops));
        if (!done) is_unsure = true;
        const auto error = coord::error_of(done);
        if (!error)
            ++round->committed;
        else
            round->error = error;
        // Somebody else has written the fence: take_over() finds out whether it was a newer master.
        const auto is_fenced = [](auto first) {
            return first == coord::Errc::bad_version || first == coord::Errc::no_node;
        };
        if (done && !done->errors.empty() && is_fenced(done->errors.front())) planner.reset();
        if (--round->open == 0) round->over.set(true);
    }

    coord::Task<void> rest(Clock::duration time) {
        if (is_ended) co_return;
        timer.expires_after(time);
        co_await timer.async_wait(coord::use_tuple);
    }

    // The same, but wake() ends it.
    coord::Task<void> idle(Clock::duration time) {
        if (std::exchange(is_woken, false)) co_return;
        is_idle = true;
        co_await rest(time);
        is_idle = false;
    }

    coord::Client& client;
    JobCache& cache;
    const std::int64_t fence;
    const DispatcherOptions options;
    boost::asio::steady_timer timer;
    std::optional<Planner> planner;  // once the fence is written
    std::int32_t version = 0;        // of the znode with the fence
    bool is_current = false;         // the index has all that was written here
    bool is_unsure = false;          // whether a transaction was committed
    coord::Backoff backoff{std::chrono::milliseconds(10), retry_after};
    bool is_woken = false;
    bool is_idle = false;
    bool is_ended = false;
};

Dispatcher::Dispatcher(coord::Client& client,
                       JobCache& cache,
                       coord::Zxid fence,
                       DispatcherOptions options)
    : state_(std::make_shared<State>(client, cache, fence, std::move(options))) {
    coord::spawn(client.io(), "dispatcher", State::run(state_));
}

Dispatcher::~Dispatcher() {
    state_->is_ended = true;
    state_->timer.cancel();
}

void Dispatcher::wake() {
    state_->is_woken = true;
    if (state_->is_idle) state_->timer.cancel();
}

}  // namespace agent::jobs
