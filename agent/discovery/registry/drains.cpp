#include "agent/discovery/registry/drains.hpp"

#include "agent/discovery/registry/drained_znodes.hpp"
#include "agent/discovery/registry/host_drains.hpp"
#include "agent/discovery/registry/recent_drains.hpp"
#include "agent/discovery/registry/retired_host.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/condition.hpp"
#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"
#include "coord/proto/path.hpp"
#include "coord/proto/zxid_jump.hpp"
#include "coord/recipe/mirror.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace agent::registry {
namespace {

using std::chrono::milliseconds;
using Steady = std::chrono::steady_clock;

constexpr milliseconds view_patience{5000};  // until we see our own write
constexpr milliseconds retry_pause{1000};    // after a failure
constexpr milliseconds quiet{1000};          // then the newest changes go into the list
constexpr milliseconds agent_has{2'000};     // head start for the host's own agent

// Whether a drain in the text may have an end. It needs no parsing.
bool mentions_end(const std::string& text) {
    constexpr std::string_view key = "\"until\":";
    for (auto at = text.find(key); at != std::string::npos; at = text.find(key, at + 1))
        if (text[at + key.size()] != '0') return true;
    return false;
}

// A host's list, or the newest changes beside it.
struct DrainsZnode {
    std::string list;  // the path of the host's list
    bool is_list = false;
    std::string text;      // only of this host
    bool has_end = false;  // not in a malformed list, which the master would replace
    coord::Zxid written_at{};
    Steady::time_point seen_at;
};

// Every agent gets the lists of all hosts, so it reads as little as possible of the others'.
Parsed<DrainsZnode> read_drains_znode(const coord::CachedZnode& znode,
                                      const std::string& own_list) {
    const std::string parent(coord::parent_path(znode.path));
    const bool is_list = parent == drained_root;
    if (!is_list && znode.path != recent_path(parent)) return {};
    const auto& list = is_list ? znode.path : parent;
    const bool is_own = list == own_list;
    return {DrainsZnode{.list = list,
                        .is_list = is_list,
                        .text = is_own ? znode.data : "",
                        .has_end = mentions_end(znode.data) &&
                                   (!is_list || decode_drained(znode.data).value),
                        .written_at = znode.stat.mzxid,
                        .seen_at = Steady::now()},
            {}};
}

}  // namespace

struct Drains::State : std::enable_shared_from_this<State> {
    State(coord::Client& of_agent,
          std::string name,
          deadlines::DeadlineKeeper* keeper,
          std::function<host::BootTime()> boot_clock,
          Listener listener)
        : client(of_agent),
          path(drained_path(name)),
          node(std::move(name)),
          told(std::move(listener)),
          znodes({.read = [this](const auto& /*name*/,
                                 const auto& znode) { return read_drains_znode(znode, path); },
                  .malformed = skipped,
                  .root = std::string(drained_root)}),
          cache(client, std::string(drained_root), 2, callbacks()),
          deadlines(keeper),
          boot_time(std::move(boot_clock)),
          renewing(
              client.io(), "renew drains", {}, [this](const auto& run) { return renew_due(run); }),
          amending(
              client.io(), "amend drains", {}, [this](const auto& run) { return amend(run); }) {
        amending.start_asleep();
        renewing.start_asleep();
        znodes.subscribe([this](const auto& step) {
            for (const auto& change : step->changes) take(change);
            settled();
        });
    }

    coord::TreeCacheCallbacks callbacks() {
        auto all = znodes.callbacks();
        all.has_read_all = [this](coord::Zxid zxid) {
            const auto before = std::exchange(read_at, zxid);
            if (coord::was_restored(before, zxid)) restored_after = std::max(before, written_at);
        };
        return all;
    }
    void take(const coord::Change<DrainsZnode>& change);
    void watch_ends(const std::string& list);
    coord::Task<bool> expire(std::string list, deadlines::Judge is_over);
    void count_down();
    void settled();
    void take_back(Drained before, coord::Zxid known_at);
    std::vector<std::string> read_here();
    coord::Task<void> amend(coord::Loop::Run run);
    coord::Task<void> readmit();
    coord::Task<Verdict> set_elsewhere(DrainTarget target, std::optional<TimedDrain> drain);
    coord::Task<bool> add_recent(std::string id, std::optional<TimedDrain> drain);

    // A list that must be written again, because changes wait beside it.
    struct Due {
        std::string path;
        Steady::time_point at;
    };
    [[nodiscard]] std::optional<Due> next_due() const;
    void await_due(milliseconds least = milliseconds(0));
    coord::Task<void> renew(std::string list);
    coord::Task<void> renew_due(coord::Loop::Run run);

    [[nodiscard]] bool has(std::string_view znode) const {
        return znodes.find(znode.substr(drained_root.size() + 1)) != nullptr;
    }

    coord::Client& client;
    std::string path;  // of this host's list
    std::string node;
    Listener told;
    coord::MetricSet metrics;
    coord::SkippedZnodes skipped{"agent.drains",
                                 metrics,
                                 "roster_drained_malformed_total",
                                 "Times the list of this host's drained services was malformed."};
    coord::Mirror<DrainsZnode> znodes;
    coord::TreeCache cache;
    deadlines::DeadlineKeeper* deadlines;
    std::function<host::BootTime()> boot_time;
    HostDrains here;
    KnownDrains known;  // of this host
    KnownDrains known_elsewhere;
    std::optional<DrainChange> pending;  // not in `here` yet
    host::BootTime counted_at;           // when count_down() last ran
    std::uint64_t amendments = 0;        // how often `pending` was set
    coord::Condition is_amended;
    coord::Zxid read_at{};                      // when all lists were last read
    coord::Zxid written_at{};                   // the last write that `here` has
    std::optional<coord::Zxid> restored_after;  // what this agent knew then; until the next step
    bool is_told = false;
    bool stopped = false;
    coord::Loop renewing;
    coord::Loop amending;
};

// ---- reading

void Drains::State::take(const coord::Change<DrainsZnode>& change) {
    const auto& znode = change.either();
    if (znode.is_list) watch_ends(znode.list);  // The newest changes move there soon.
    if (znode.list != path) return;
    if (change.after) written_at = znode.written_at;
    auto text = change.after ? znode.text : "";
    znode.is_list ? here.put_list(std::move(text)) : here.put_recent(std::move(text));
}

void Drains::State::settled() {
    const auto known_at = std::exchange(restored_after, std::nullopt);
    auto before = known_at ? here.now() : Drained();
    const auto changed = read_here();
    if (known_at) take_back(std::move(before), *known_at);
    if (pending) amending.wake();
    const bool is_first = !std::exchange(is_told, true);
    if (pending && (is_first || !changed.empty())) {
        auto amended = here.now();
        pending->apply(amended);
        told(amended, nullptr);
    } else if (is_first || !changed.empty()) {
        told(here.now(), is_first ? nullptr : &changed);
    }
    await_due();
}

// Undoes what a restore has done to this host's drains. If the list is newer than what this agent knew,
// all of its drains stay.
void Drains::State::take_back(Drained before, coord::Zxid known_at) {
    count_down();
    if (pending) pending->apply(before);
    const auto& listed = here.now();
    if (written_at > known_at ||
        coord::count_restores(written_at) == coord::count_restores(read_at)) {
        if (listed.host) before.host = listed.host;
        for (const auto& [id, drain] : listed.services) before.set(id, drain);
    }
    if (before == listed) return;
    coord::logger("agent.drains")
        .warn("the core was restored: this host's drains are written again");
    pending = DrainChange{listed, std::move(before)};
    ++amendments;
    is_told = false;
}

// Returns the services whose drains may have changed.
std::vector<std::string> Drains::State::read_here() {
    auto step = here.read();
    if (!step.error.empty())
        skipped.add(path, step.error);
    else if (!step.changed.empty())
        skipped.forget(path);
    if (step.was_revoked) {
        coord::spawn(
            client.io(), "admitted again", [state = shared_from_this()]() -> coord::Task<void> {
                co_await state->readmit();
            });
    }
    return std::move(step.changed);
}

coord::Task<void> Drains::State::readmit() {
    const auto self = shared_from_this();
    co_await change_drains(client, path, known, [](Drained& drained) {
        if (is_revoked(drained)) drained.host.reset();
    });
}

// ---- changes that were made without the ensemble

void Drains::State::count_down() {
    const auto now = boot_time();
    const auto passed = now - std::exchange(counted_at, now);
    if (pending) pending->count_down(passed);
}

coord::Task<void> Drains::State::amend(coord::Loop::Run run) {
    // Without the claim, the list may be that of another host of this name.
    if (!pending || !is_told || !client.claim().is_held()) co_return;
    if (client.state() != coord::SessionState::connected)
        co_return amending.wake_after(retry_pause);
    const auto self = shared_from_this();
    const auto written = amendments;
    count_down();
    const auto edit = [this](Drained& drained) { pending->apply(drained); };
    const auto failed = co_await change_drains(client, path, known, edit);
    if (run.has_ended()) co_return;
    if (failed) co_return amending.retry();
    const auto seen = co_await cache.reached(client.last_zxid(), view_patience);
    if (run.has_ended()) co_return;
    if (!seen) co_return amending.retry();
    if (written != amendments) co_return;  // The newer change has woken the loop.
    pending.reset();
    is_told = false;
    settled();
    is_amended.notify();
}

// ---- what becomes due by itself

void Drains::State::watch_ends(const std::string& list) {
    if (deadlines == nullptr) return;
    const auto found = znodes.find(std::string_view(list).substr(drained_root.size() + 1));
    if (found && found->has_end)
        deadlines->watch(list, std::bind_front(&State::expire, this));
    else
        deadlines->forget(list);
}

coord::Task<bool> Drains::State::expire(std::string list, deadlines::Judge is_over) {
    const auto self = shared_from_this();
    const auto edit = [&is_over](Drained& drained) {
        auto& [host, services] = drained;
        if (host && is_over(host->until_ms, host->deadline)) host.reset();
        for (auto one = services.begin(); one != services.end();) {
            auto& drain = one->second;
            one = is_over(drain.until_ms, drain.deadline) ? services.erase(one) : std::next(one);
        }
    };
    const auto failed =
        co_await change_drains(client, list, list == path ? known : known_elsewhere, edit);
    co_return !failed;
}

std::optional<Drains::State::Due> Drains::State::next_due() const {
    std::optional<Due> next;
    for (const auto& [name, znode] : znodes.entries()) {
        const auto at =
            znode->seen_at + quiet + (znode->list == path ? milliseconds(0) : agent_has);
        if (!znode->is_list && (!next || at < next->at)) next = Due{znode->list, at};
    }
    return next;
}

void Drains::State::await_due(milliseconds least) {
    if (stopped) return;
    if (const auto next = next_due()) renewing.wake_at(std::max(next->at, Steady::now() + least));
}

coord::Task<void> Drains::State::renew_due(coord::Loop::Run run) {
    const auto next = next_due();
    if (!next || next->at > Steady::now()) co_return await_due();
    co_await renew(next->path);
    if (!run.has_ended())
        await_due(retry_pause);  // After a change, the watch wakes the loop sooner.
}

// Writes the list with the newest changes.
coord::Task<void> Drains::State::renew(std::string list) {
    const auto self = shared_from_this();
    auto& last = list == path ? known : known_elsewhere;
    if (const auto failed = co_await change_drains(client, list, last, [](Drained&) {}))
        coord::logger("agent.drains")
            .warn("list not renewed path={} why=\"{}\"", list, failed->message);
}

// ---- writing

// Another agent may have added its host's newest changes on another server of the core: see them
// first. Only the host's own agent adds changes there, because it may be one of an earlier release.
coord::Task<Verdict> Drains::State::set_elsewhere(DrainTarget target,
                                                  std::optional<TimedDrain> drain) {
    const auto self = shared_from_this();
    const auto list = drained_path(target.node);
    if (const auto synced = co_await client.sync(list); !synced)
        co_return refuse_drain(synced.error().message());
    bool was_drained = false;
    const auto edit = [&](Drained& drained) {
        const auto& id = target.service_id;
        was_drained = was_drained || id.empty() || drained.services.contains(id);
        drained.set(id, drain);
    };
    auto refused = co_await change_drains(client, list, known_elsewhere, edit);
    if (refused || was_drained || !target.must_be_drained) co_return refused;
    co_return Rejection{Rejection::Kind::not_found,
                        "Host \"" + target.node + "\" has no service ID \"" + target.service_id +
                            "\""};
}

// Returns false if the change belongs into the list.
coord::Task<bool> Drains::State::add_recent(std::string id, std::optional<TimedDrain> drain) {
    const auto list_bytes = here.list_bytes();
    if (id.empty() || list_bytes < long_list_bytes || list_bytes > drained_bytes_max)
        co_return false;
    const auto room = std::min(recent_bytes_max, drained_bytes_max - list_bytes);
    co_return co_await add_recent_drain(client, path, encode_recent(id, drain), room);
}

Drains::Drains(coord::Client& client,
               std::string node,
               deadlines::DeadlineKeeper* deadlines,
               std::function<host::BootTime()> boot_time,
               Listener told)
    : state_(std::make_shared<State>(
          client, std::move(node), deadlines, std::move(boot_time), std::move(told))) {}

Drains::~Drains() { stop(); }

void Drains::start(Drained known, coord::Zxid at) {
    state_->here = HostDrains(std::move(known));
    state_->read_at = at;
    state_->client.claim().on_held([weak = state_->weak_from_this()] {
        if (const auto state = weak.lock()) state->amending.wake();
    });
    state_->cache.start();
}

void Drains::stop() {
    state_->stopped = true;
    state_->renewing.stop();
    state_->amending.stop();
    state_->is_amended.notify();
    state_->cache.stop();
}

void Drains::amend(DrainChange change) {
    state_->counted_at = state_->boot_time();
    state_->pending = std::move(change);
    ++state_->amendments;
    state_->amending.wake();
}

const std::optional<DrainChange>& Drains::pending() const {
    state_->count_down();
    return state_->pending;
}

coord::Task<bool> Drains::await_amended(milliseconds patience) {
    const auto state = state_;
    const auto deadline = Steady::now() + patience;
    while (state->pending && !state->stopped && Steady::now() < deadline)
        co_await state->is_amended.wait(deadline);
    co_return !state->pending;
}

coord::Task<void> Drains::finish(milliseconds patience) {
    const auto state = state_;
    if (!state->has(recent_path(state->path))) co_return;
    auto& io = state->client.io();
    const auto renewed = std::make_shared<coord::Awaited<bool>>(io, Steady::now() + patience);
    coord::spawn(io, "last drains", [state, renewed]() -> coord::Task<void> {
        co_await state->renew(state->path);
        renewed->set(true);
    });
    co_await renewed->wait();
}

coord::Task<Verdict> Drains::set(DrainTarget target, std::optional<TimedDrain> drain) {
    const auto state = state_;
    if (state->client.state() != coord::SessionState::connected)
        co_return refuse_drain("it is not reachable");
    if (target.node != state->node) co_return co_await state->set_elsewhere(target, drain);
    const bool is_added = co_await state->add_recent(target.service_id, drain);
    if (!is_added) {
        const auto edit = [&](Drained& drained) { drained.set(target.service_id, drain); };
        if (auto refused = co_await change_drains(state->client, state->path, state->known, edit))
            co_return refused;
    }
    (void)co_await state->cache.reached(state->client.last_zxid(), view_patience);
    co_return Verdict{};
}

bool Drains::has(const std::string& node) const { return state_->has(drained_path(node)); }

std::vector<coord::Metric> Drains::metrics() const { return state_->metrics.read(); }

}  // namespace agent::registry
