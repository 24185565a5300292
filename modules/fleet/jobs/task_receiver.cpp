#include "modules/fleet/jobs/task_receiver.hpp"

#include "agent/base/net/short_duration.hpp"
#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"
#include "coord/proto/path.hpp"
#include "coord/proto/zxid_jump.hpp"
#include "coord/recipe/tree_cache.hpp"
#include "coord/recipe/update_znode.hpp"
#include "modules/fleet/jobs/planner.hpp"
#include "modules/fleet/jobs/task_reporter.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace agent::jobs {

struct TaskReceiver::State : std::enable_shared_from_this<State> {
    struct Given {
        HostTask task;
        coord::Stat stat;
    };

    State(coord::Client& of_agent, TaskReceiverOptions given)
        : client(of_agent),
          options(std::move(given)),
          cache(client,
                offers_path(options.node),
                1,
                {.put = [this](const auto& znode) { put(znode); },
                 .removed = [this](auto path, auto) { remove(path); },
                 .settled = [this](auto) { look(); },
                 .has_read_all = [this](auto zxid) { read_at = zxid; }}) {}

    // ---- offers

    static coord::Task<void> write_offers(std::shared_ptr<State> self) {
        bool has_folder = false;
        const auto edit = [&](std::optional<std::string>& content, const coord::Stat&) {
            if (content || !self->offers.offers.empty()) content = encode(self->offers);
            has_folder = content.has_value();
        };
        const auto path = offers_path(self->options.node);
        const auto error = co_await coord::update_znode(self->client, path, edit);
        if (error) co_return self->offering.retry();
        if (has_folder && self->offering.is_started() && !std::exchange(self->is_following, true))
            self->cache.start();
    }

    // ---- tasks

    void put(const coord::CachedZnode& znode) {
        const auto number = parse_number(coord::node_name(znode.path));
        auto read = decode_task(znode.data);
        if (!number || !read.value) return;
        auto& task = *read.value;
        const auto claimed = running.find(*number);
        if (claimed != running.end() && task.is_cancelled)
            claimed->second->task.is_cancelled = true;
        // The reports of a task come back here, and must not be resumed when it has ended.
        const bool is_own = is_unfinished(task) && taken.contains({*number, task.step});
        if (task.state == TaskState::ordered || (is_unfinished(task) && !is_own))
            due.insert_or_assign(*number, Given{std::move(task), znode.stat});
        else
            due.erase(*number);
    }

    void remove(std::string_view path) {
        const auto number = parse_number(coord::node_name(path)).value_or(0);
        due.erase(number);
        std::erase_if(taken, [number](const auto& step) { return step.first == number; });
        if (const auto claimed = running.find(number); claimed != running.end())
            claimed->second->abandon();
    }

    void look() {
        if (!offering.is_started() || due.empty() || !options.is_ready()) return;
        if (!client.claim().is_held()) return;  // The tasks may be for another host of this name.
        std::erase_if(due, [this](const auto& entry) {
            const auto& [number, given] = entry;
            if (running.contains(number)) return false;  // The step before has not returned yet.
            const auto claimed =
                std::make_shared<TaskReporter>(client, options.node, number, given.task);
            running.emplace(number, claimed);
            taken.emplace(number, given.task.step);
            coord::spawn(client.io(), "task", take(shared_from_this(), claimed, given.stat));
            return true;
        });
    }

    static coord::Task<void>
    take(std::shared_ptr<State> self, std::shared_ptr<TaskReporter> claimed, coord::Stat stat) {
        const bool is_new = !is_unfinished(claimed->task);
        bool is_ours = !is_new;
        if (is_new) is_ours = co_await claimed->claim(stat);
        if (is_ours) co_await self->carry_out(claimed, is_new, stat.mzxid);
        self->running.erase(claimed->number);
        self->look();
    }

    coord::Task<void>
    carry_out(std::shared_ptr<TaskReporter> claimed, bool is_new, coord::Zxid written_at) {
        auto& task = claimed->task;
        auto& log = coord::logger("agent.orders");
        log.info("turn {} job={} kind={} name={} step={} by=\"{}\"",
                 is_new ? "claimed" : "resumed",
                 claimed->number,
                 task.kind,
                 task.name,
                 task.step,
                 task.by);
        const auto handler = handlers.find(task.kind);
        const auto admitted = admit(*claimed, is_new, written_at);
        if (is_new || admitted.failed()) task.why = admitted.why();
        if (admitted.failed())
            task.state = TaskState::refused;
        else if (handler != handlers.end() && is_new)
            co_await handler->second->perform(claimed);
        else if (handler != handlers.end())
            co_await handler->second->resume(claimed);
        if (claimed->is_abandoned()) co_return;
        if (!is_over(task.state)) task.state = TaskState::unknown;
        log.info("turn ended job={} state={}", claimed->number, word(task.state));
        results[task.state].add();
        co_await claimed->commit();
    }

    coord::Fallible admit(const TaskReporter& claimed, bool is_new, coord::Zxid written_at) const {
        const auto& task = claimed.task;
        if ((is_new || task.waits) && coord::was_restored(written_at, client.last_zxid()))
            return coord::failure(not_continued_after_restore);
        if (!is_new) return {};
        if (auto enabled = options.check_enabled(); enabled.failed()) return enabled;
        // A task that a watch has reported is new, whatever the clocks of the servers say.
        if (written_at <= read_at && claimed.is_stale())
            return coord::failure("the job is older than " + net::short_duration(rest_max));
        if (offers.has(task.kind, task.name)) return {};
        return coord::failure("its configuration has no [[" + task.kind + "]] \"" + task.name +
                              "\"");
    }

    coord::Client& client;
    const TaskReceiverOptions options;
    std::map<std::string, TaskHandler*> handlers;  // by kind
    Offers offers;
    std::map<Number, Given> due;
    std::map<Number, std::shared_ptr<TaskReporter>> running;
    std::set<std::pair<Number, std::string>> taken;  // by this process: jobs and their steps
    coord::Zxid read_at{};                           // of the last full read
    bool is_following = false;
    coord::MetricSet metrics;
    coord::CounterArray<words(TaskState()).size()> results{
        {metrics,
         "roster_order_turns_total",
         "Tasks of jobs that this host has ended, by state.",
         "state"},
        words(TaskState())};
    coord::TreeCache cache;
    coord::Loop offering{client.io(), "offers", {}, [this](const coord::Loop::Run&) {
                             return write_offers(shared_from_this());
                         }};
};

TaskReceiver::TaskReceiver(coord::Client& client, TaskReceiverOptions options)
    : state_(std::make_shared<State>(client, std::move(options))) {
    client.claim().on_held([weak = state_->weak_from_this()] {
        if (const auto state = weak.lock()) state->look();
    });
}
TaskReceiver::~TaskReceiver() { stop(); }

void TaskReceiver::add(const std::string& kind, TaskHandler& handler) {
    state_->handlers[kind] = &handler;
}

void TaskReceiver::offer(const std::string& kind, std::vector<Offer> offers) {
    auto& all = state_->offers.offers;
    std::erase_if(all, [&kind](const auto& offer) { return offer.kind == kind; });
    for (auto& offer : offers) {
        offer.kind = kind;
        all.push_back(std::move(offer));
    }
    state_->offering.wake();
}

void TaskReceiver::start() { state_->offering.start(); }

void TaskReceiver::stop() {
    state_->offering.stop();
    state_->cache.stop();
    for (const auto& [number, claimed] : state_->running) claimed->abandon();
}

// The core may have been restored from a backup that lacks the offers, or the results of tasks.
void TaskReceiver::on_session_state(coord::SessionState state) {
    if (state != coord::SessionState::expired) return;
    state_->offering.wake();
    std::erase_if(state_->taken, [this](const auto& step) { return !is_performing(step.first); });
}

void TaskReceiver::look() { state_->look(); }
bool TaskReceiver::is_performing(Number number) const { return state_->running.contains(number); }
std::vector<coord::Metric> TaskReceiver::metrics() const { return state_->metrics.read(); }

}  // namespace agent::jobs
