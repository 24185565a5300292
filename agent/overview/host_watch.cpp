#include "agent/overview/host_watch.hpp"

#include "agent/net/within.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace agent::overview {
namespace {

constexpr std::chrono::seconds look_at_host_every{10};
constexpr std::chrono::seconds disks_answer_within{2};

}  // namespace

struct HostWatch::State : std::enable_shared_from_this<State> {
    State(boost::asio::io_context& context, HostWatchOptions given)
        : io(context), options(std::move(given)), timer(io) {}

    coord::Task<HostFacts> read() {
        const auto work = [](std::filesystem::path data_dir) -> coord::Task<HostFacts> {
            co_return read_host(data_dir);
        };
        auto reading =
            boost::asio::co_spawn(disk, work(options.data_dir), boost::asio::use_awaitable);
        auto read = co_await net::within(io, disks_answer_within, "host", std::move(reading));
        auto facts = std::move(read).value_or(HostFacts());
        facts.node = options.node;
        facts.version = options.version;
        const auto ahead = options.clock_ahead_ms();
        facts.clock_ahead_ms = std::max<std::int64_t>(ahead, 0);
        facts.clock_behind_ms = std::max<std::int64_t>(-ahead, 0);
        co_return facts;
    }

    static coord::Task<void> look(std::shared_ptr<State> self) {
        const auto facts = co_await self->read();
        if (self->is_stopped) co_return;
        self->note(facts);
        self->timer.expires_after(look_at_host_every);
        self->timer.async_wait([self](const auto& cancelled) {
            if (!cancelled) coord::spawn(self->io, "host", look(self));
        });
    }

    void note(const HostFacts& facts) {
        auto now = note_conditions({.disks = facts.disks,
                                    .clock_ahead_ms = options.clock_ahead_ms(),
                                    .failing_sinks = options.failing_sinks(),
                                    .refused = options.refused(),
                                    .metrics = options.metrics(),
                                    .now_ms = options.clock_ms(),
                                    .failed_repair = options.failed_repair()},
                                   conditions);
        if (now == conditions) return;
        conditions = now;
        options.publish(std::move(now));
    }

    boost::asio::io_context& io;
    const HostWatchOptions options;
    Conditions conditions;
    boost::asio::steady_timer timer;
    boost::asio::thread_pool disk{1};
    bool is_stopped = false;
};

HostWatch::HostWatch(boost::asio::io_context& io, HostWatchOptions options)
    : state_(std::make_shared<State>(io, std::move(options))) {}
HostWatch::~HostWatch() { stop(); }

void HostWatch::start() { coord::spawn(state_->io, "host", State::look(state_)); }

void HostWatch::stop() {
    state_->is_stopped = true;
    state_->timer.cancel();
}

coord::Task<HostFacts> HostWatch::ask() {
    const auto state = state_;
    co_return co_await state->read();
}

coord::Task<std::string> HostWatch::find_full_disk() {
    const auto state = state_;
    const auto facts = co_await state->read();
    if (!state->is_stopped) state->note(facts);
    co_return describe_full(facts.disks);
}

bool HostWatch::has_full_disk() const {
    return state_->conditions.contains(std::string(disk_is_full));
}

}  // namespace agent::overview
