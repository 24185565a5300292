#include "agent/discovery/registry/drains.hpp"

#include "agent/discovery/registry/drain_ends.hpp"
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
#include <set>
#include <utility>

namespace agent::registry {
namespace {

using std::chrono::milliseconds;
using Steady = std::chrono::steady_clock;

constexpr milliseconds view_patience{5000};  // until we see our own write
constexpr milliseconds retry_pause{1000};    // after a failure
constexpr milliseconds clock_pause{100};     // until the ensemble's time is known
constexpr milliseconds quiet{1000};          // then the newest changes go into the list
constexpr milliseconds agent_has{2'000};     // head start for the host's own agent

// Returns when the first drain of a list ends; 0: none does. Most lists need no parsing for that.
std::int64_t first_end_in(const std::string& list) {
    constexpr std::string_view key = "\"until\":";
    for (auto at = list.find(key); at != std::string::npos; at = list.find(key, at + 1)) {
        if (list[at + key.size()] == '0') continue;
        return decode_drained(list).value.value_or(Drained()).next_end().value_or(0);
    }
    return 0;
}

// A host's list, or the newest changes beside it.
struct DrainsZnode {
    std::string list;  // the path of the host's list
    bool is_list = false;
    std::string text;            // only of this host
    std::int64_t first_end = 0;  // `until` in another host's list; 0: never
    std::int64_t written_ms = 0;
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
                        .first_end = is_list && !is_own ? first_end_in(znode.data) : 0,
                        .written_ms = znode.stat.mtime,
                        .written_at = znode.stat.mzxid,
                        .seen_at = Steady::now()},
            {}};
}

}  // namespace

struct Drains::State : std::enable_shared_from_this<State> {
    State(coord::Client& of_agent,
          std::string name,
          std::function<std::int64_t()> own_clock,
          std::function<std::chrono::nanoseconds()> since_boot,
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
          ends(client, std::move(own_clock), std::move(since_boot)),
          renewing(
              client.io(), "end of drains", {}, [this](const auto& run) { return renew_due(run); }),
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
    void settled();
    void take_back(Drained before, coord::Zxid known_at);
    std::vector<std::string> read_here();
    coord::Task<void> amend(coord::Loop::Run run);
    coord::Task<void> readmit();
    coord::Task<Verdict> set_elsewhere(DrainTarget target, std::optional<Drain> drain);
    coord::Task<bool> add_recent(std::string id, std::optional<Drain> drain);

    // A list that must be written again, because drains have ended or changes wait beside it.
    struct Due {
        std::string path;
        Steady::time_point at;
    };
    [[nodiscard]] std::optional<Due> next_due();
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
    DrainEnds ends;
    HostDrains here;
    std::int64_t written_ms = 0;       // the last write that `here` has
    std::set<std::int64_t> ends_here;  // `until` of this host's drains, and of some past ones
    KnownDrains known;                 // of this host
    KnownDrains known_elsewhere;
    std::optional<DrainChange> pending;  // not in `here` yet
    std::uint64_t amendments = 0;        // how often `pending` was set
    coord::Condition is_amended;
    coord::Zxid read_at{};                      // when all lists were last read
    coord::Zxid written_at{};                   // as `written_ms`
    std::optional<coord::Zxid> restored_after;  // what this agent knew then; until the next step
    bool is_told = false;
    bool stopped = false;
    coord::Loop renewing;
    coord::Loop amending;
};

// ---- reading

void Drains::State::take(const coord::Change<DrainsZnode>& change) {
    const auto& znode = change.either();
    if (znode.list != path) {
        if (change.after && znode.is_list) ends.note(znode.first_end, znode.written_ms);
        return;
    }
    if (change.after) written_ms = znode.written_ms;
    if (change.after) written_at = znode.written_at;
    auto text = change.after ? znode.text : "";
    znode.is_list ? here.put_list(std::move(text)) : here.put_recent(std::move(text));
}

void Drains::State::settled() {
    const auto known_at = std::exchange(restored_after, std::nullopt);
    auto before = known_at ? here.now() : Drained();
    const auto changed = read_here();
    if (known_at) take_back(std::move(before), *known_at);
    ends.caught_up();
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
    for (const auto& id : step.changed) {
        const auto drain = here.now().find(id);
        if (!drain || drain->until_ms == 0) continue;
        ends.note(drain->until_ms, written_ms);
        ends_here.insert(drain->until_ms);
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

coord::Task<void> Drains::State::amend(coord::Loop::Run run) {
    // Without the claim, the list may be that of another host of this name.
    if (!pending || !is_told || !client.claim().is_held()) co_return;
    if (client.state() != coord::SessionState::connected)
        co_return amending.wake_after(retry_pause);
    const auto self = shared_from_this();
    const auto written = amendments;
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

std::optional<Drains::State::Due> Drains::State::next_due() {
    std::optional<Due> next;
    const auto consider = [&](const std::string& list, Steady::time_point at) {
        if (!next || at < next->at) next = Due{list, at};
    };
    const auto end_of = [this](std::int64_t until_ms) {
        return ends.find(until_ms).value_or(Steady::now() + clock_pause);
    };
    for (const auto until_ms : ends_here) consider(path, end_of(until_ms));
    for (const auto& [name, znode] : znodes.entries()) {
        const auto grace = znode->list == path ? milliseconds(0) : agent_has;
        if (znode->first_end != 0) consider(znode->list, end_of(znode->first_end) + grace);
        if (!znode->is_list) consider(znode->list, znode->seen_at + quiet + grace);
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

// Writes the list without the drains that have ended, and with the newest changes.
coord::Task<void> Drains::State::renew(std::string list) {
    const auto self = shared_from_this();
    const auto now = Steady::now();
    const auto is_over = [this, now](std::int64_t until_ms) { return ends.is_over(until_ms, now); };
    auto& last = list == path ? known : known_elsewhere;
    const auto failed = co_await change_drains(client, list, last, [&is_over](Drained& drained) {
        if (drained.host && is_over(drained.host->until_ms)) drained.host.reset();
        std::erase_if(drained.services,
                      [&](const auto& one) { return is_over(one.second.until_ms); });
    });
    if (failed)
        coord::logger("agent.drains")
            .warn("list not renewed path={} why=\"{}\"", list, failed->message);
    else if (list == path)
        std::erase_if(ends_here, is_over);
    ends.forget_old(now);
}

// ---- writing

// Another agent may have added its host's newest changes on another server of the core: see them
// first. Only the host's own agent adds changes there, because it may be one of an earlier release.
coord::Task<Verdict> Drains::State::set_elsewhere(DrainTarget target, std::optional<Drain> drain) {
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
coord::Task<bool> Drains::State::add_recent(std::string id, std::optional<Drain> drain) {
    const auto list_bytes = here.list_bytes();
    if (id.empty() || list_bytes < long_list_bytes || list_bytes > drained_bytes_max)
        co_return false;
    const auto room = std::min(recent_bytes_max, drained_bytes_max - list_bytes);
    co_return co_await add_recent_drain(client, path, encode_recent(id, drain), room);
}

Drains::Drains(coord::Client& client,
               std::string node,
               std::function<std::int64_t()> clock_ms,
               std::function<std::chrono::nanoseconds()> since_boot,
               Listener told)
    : state_(std::make_shared<State>(
          client, std::move(node), std::move(clock_ms), std::move(since_boot), std::move(told))) {}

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
    state_->ends.stop();
    state_->renewing.stop();
    state_->amending.stop();
    state_->is_amended.notify();
    state_->cache.stop();
}

void Drains::amend(DrainChange change) {
    state_->pending = std::move(change);
    ++state_->amendments;
    state_->amending.wake();
}

const std::optional<DrainChange>& Drains::pending() const { return state_->pending; }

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

coord::Task<Verdict> Drains::set(DrainTarget target, std::optional<Drain> drain) {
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
