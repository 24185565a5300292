#include "agent/status/overview/host_watch.hpp"

#include "agent/base/model/ages.hpp"
#include "agent/base/net/within.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"
#include "coord/proto/error.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace agent::overview {
namespace {

constexpr std::chrono::seconds look_at_host_every{10};
constexpr std::chrono::seconds ask_parts_every{1};
constexpr std::chrono::seconds disks_answer_within{2};
constexpr std::chrono::seconds asked_looks_every{1};

// Logs those of `problems` that `others` lacks.
void log_problems(std::string_view event, const Problems& problems, const Problems& others) {
    for (const auto& problem : problems) {
        const auto is_it = [&](const auto& other) { return other.is_same(problem); };
        if (std::none_of(others.begin(), others.end(), is_it))
            coord::logger("agent.problems")
                .info("{} name={} about=\"{}\"", event, problem.name, problem.about);
    }
}

}  // namespace

struct HostWatch::State : std::enable_shared_from_this<State> {
    State(boost::asio::io_context& context,
          host::Threads& threads,
          host::Disks& its_disks,
          HostWatchOptions given)
        : io(context),
          disks(its_disks),
          options(std::move(given)),
          disk(threads.make_executor(1)) {}

    coord::Task<HostFacts> read() {
        auto reading = coord::on_disk(*disk, [this] { return read_host(disks, options.data_dir); });
        auto read = co_await net::within(io, disks_answer_within, "host", std::move(reading));
        auto facts = std::move(read).value_or(HostFacts());
        facts.node = options.node;
        facts.version = options.version;
        const auto ahead = options.clock_ahead_ms();
        facts.clock_ahead_ms = std::max<std::int64_t>(ahead, 0);
        facts.clock_behind_ms = std::max<std::int64_t>(-ahead, 0);
        co_return facts;
    }

    coord::Task<Clients> read_clients(std::vector<InstanceAddress> instances) {
        auto reading = coord::on_disk(*disk, [this, of = std::move(instances)] {
            return options.find_clients(of, options.node);
        });
        auto read = co_await net::within(io, disks_answer_within, "clients", std::move(reading));
        co_return std::move(read).value_or(
            Clients{.why = "its agent is waiting for a file system"});
    }

    static coord::Task<void> look(std::shared_ptr<State> self) {
        const auto facts = co_await self->read();
        if (self->is_stopped) co_return;
        self->note(facts);
        if (self->was_write_refused || self->options.doubts_writes())
            coord::spawn(self->io, "try write", try_write(self));
    }

    void ask_parts() {
        collect();
        if (own.stalled_since_ms) coord::spawn(io, "try write", try_write(shared_from_this()));
    }

    // One at a time: without a majority, the core may never answer.
    static coord::Task<void> try_write(std::shared_ptr<State> self) {
        if (self->is_stopped || !self->options.try_write) co_return;
        if (std::exchange(self->is_trying, true)) co_return;
        const auto begun_ms = self->options.clock_ms();
        const auto patience =
            std::make_shared<boost::asio::steady_timer>(self->io, self->options.write_patience);
        coord::spawn(self->io, "write", write(self, patience));
        const auto [cancelled] = co_await patience->async_wait(coord::use_tuple);
        if (cancelled || !self->is_trying || self->is_stopped || self->own.stalled_since_ms)
            co_return;
        self->own.stalled_since_ms = begun_ms;
        self->options.show(self->own);
    }

    // A lost connection does not tell whether the core takes writes.
    static coord::Task<void> write(std::shared_ptr<State> self,
                                   std::shared_ptr<boost::asio::steady_timer> patience) {
        const auto error = co_await self->options.try_write();
        self->is_trying = false;
        patience->expires_after({});
        if (self->is_stopped || error == coord::Errc::connection_loss) co_return;
        self->was_write_refused = error == coord::Errc::system_error;
        const bool was_stalled = std::exchange(self->own.stalled_since_ms, {}).has_value();
        if (self->note_refusal() || was_stalled) self->options.show(self->own);
    }

    void note(const HostFacts& facts) {
        noted_at = std::chrono::steady_clock::now();
        full_disks = describe_full(facts.disks);
        HostNotes notes{.disks = facts.disks,
                        .clock_ahead_ms = options.clock_ahead_ms(),
                        .metrics = options.metrics(),
                        .now_ms = options.clock_ms()};
        const auto backup_ms =
            1000 * static_cast<std::int64_t>(
                       find_metric(notes.metrics, "roster_backup_last_success_timestamp_seconds"));
        backups.forget_unused();
        if (backup_ms > 0) notes.backup_age = backups.note(backup_ms, {steady_now(), notes.now_ms});
        does_server_refuse = find_metric(notes.metrics, "roster_coord_refuses_writes") != 0 &&
                             !options.uses_other_server();
        of_host = note_conditions(notes, of_host);
        if (note_refusal()) options.show(own);
        collect();
    }

    void collect() {
        auto now = list_problems(of_host, options.problems(), own.problems, options.clock_ms());
        if (now == own.problems) return;
        log_problems("ended", own.problems, now);
        log_problems("found", now, own.problems);
        own.conditions = sum_up(now);
        own.problems = std::move(now);
        options.publish(own.problems);
        options.show(own);
    }

    // Returns whether it has begun or ended.
    bool note_refusal() {
        const bool is_refused = does_server_refuse || was_write_refused;
        if (is_refused == own.refused_since_ms.has_value()) return false;
        own.refused_since_ms = is_refused ? std::optional(options.clock_ms()) : std::nullopt;
        return true;
    }

    boost::asio::io_context& io;
    host::Disks& disks;
    Ages backups;
    const HostWatchOptions options;
    OwnState own{.node = options.node};
    Conditions of_host;
    std::chrono::steady_clock::time_point noted_at;
    std::string full_disks;           // at that time
    bool does_server_refuse = false;  // this agent's own
    bool was_write_refused = false;   // the last one that was tried
    bool is_trying = false;
    std::chrono::steady_clock::time_point next_asked_look;
    std::unique_ptr<coord::Executor> disk;  // Its thread ends before the members above.
    coord::Loop looking{io, "host", {.every = look_at_host_every}, [this](const auto&) {
                            return look(shared_from_this());
                        }};
    coord::Loop asking{io, "problems", {.every = ask_parts_every}, [this] { ask_parts(); }};
    bool is_stopped = false;
};

HostWatch::HostWatch(boost::asio::io_context& io,
                     host::Threads& threads,
                     host::Disks& disks,
                     HostWatchOptions options)
    : state_(std::make_shared<State>(io, threads, disks, std::move(options))) {}
HostWatch::~HostWatch() { stop(); }

void HostWatch::start() {
    state_->options.show(state_->own);
    state_->looking.start();
    state_->asking.start_asleep();
    state_->asking.wake_after(ask_parts_every);
}

void HostWatch::stop() {
    state_->is_stopped = true;
    state_->looking.stop();
    state_->asking.stop();
}

coord::Task<HostFacts> HostWatch::ask(std::vector<InstanceAddress> instances) {
    const auto state = state_;
    if (instances.empty()) co_return co_await state->read();
    HostFacts facts{.node = state->options.node};
    facts.clients = co_await state->read_clients(std::move(instances));
    co_return facts;
}

coord::Task<void> HostWatch::look_now() {
    const auto state = state_;
    if (std::chrono::steady_clock::now() < state->next_asked_look) co_return;
    state->next_asked_look = std::chrono::steady_clock::now() + asked_looks_every;
    const auto facts = co_await state->read();
    if (!state->is_stopped) state->note(facts);
    if (!state->own.stalled_since_ms) co_await State::try_write(state);
}

coord::Task<std::string> HostWatch::find_full_disk() {
    const auto state = state_;
    const auto facts = co_await state->read();
    // Noting reads all metrics and problems, and hundreds of instances may fail together.
    const bool is_due = std::chrono::steady_clock::now() >= state->noted_at + asked_looks_every ||
                        describe_full(facts.disks) != state->full_disks;
    if (is_due && !state->is_stopped) state->note(facts);
    const auto full = state->of_host.find(disk_is_full);
    co_return full == state->of_host.end() ? std::string() : full->second;
}

bool HostWatch::has_full_disk() const { return state_->of_host.contains(disk_is_full); }

}  // namespace agent::overview
