#include "coord/recipe/reconciler.hpp"

#include "coord/base/awaited.hpp"
#include "coord/base/complaints.hpp"
#include "coord/base/condition.hpp"
#include "coord/base/log.hpp"
#include "coord/base/owner.hpp"
#include "coord/recipe/container.hpp"
#include "coord/recipe/update_znode.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <cassert>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <unordered_map>
#include <utility>

namespace coord {
namespace {

namespace asio = boost::asio;
using Clock = std::chrono::steady_clock;

// The state of the znode in the ensemble, as far as we know.
enum class Presence {
    unknown,  // read before writing
    absent,   // most likely; create without reading
    ours,     // exists, belongs to this session, and holds `written`
};

}  // namespace

struct Reconciler::State : std::enable_shared_from_this<Reconciler::State> {
    struct Waiter {
        Waiter(asio::io_context& io, std::uint64_t wanted, std::chrono::milliseconds patience)
            : generation(wanted), reached(io, Clock::now() + patience) {}
        std::uint64_t generation;
        Awaited<bool> reached;
    };

    struct Entry {
        std::uint64_t generation = 0;          // grows when the wanted content changes
        std::uint64_t settled_generation = 0;  // the newest that is in the ensemble
        Presence presence = Presence::absent;
        std::size_t written = 0;  // hash of the znode's content; valid while it is ours
        bool queued = false;
        bool on_its_way = false;
        bool has_room = false;  // it is counted, because its znode may exist
        std::vector<std::shared_ptr<Waiter>> waiters;
    };
    using Entries = std::unordered_map<std::string, Entry>;

    State(asio::io_context& loop,
          Client& its_client,
          ReconcilerOptions limits,
          Wanted what,
          Gone told)
        : io(loop),
          client(its_client),
          options(std::move(limits)),
          wanted(std::move(what)),
          gone(std::move(told)),
          retry(loop) {}

    void change(const std::string& path, Presence presence);
    void enqueue(Entries::value_type& entry);
    void pump();
    void share_claim();
    bool claim_first();
    [[nodiscard]] bool fits(const Entries::value_type& entry) const;
    bool take_room(Entries::value_type& entry);
    void wait_for_room(Entries::value_type& entry);
    void use_free_room();
    Task<void> reconcile(std::string path);
    void conclude(const std::string& path,
                  std::uint64_t generation,
                  std::uint64_t of_session,
                  const Error& error);
    void settle(Entries::iterator entry, std::uint64_t generation);
    void retry_later(Entries::value_type& entry, const Error& error);
    void heard(const WatcherEvent& event);
    void doubt(Entries::value_type& entry);
    void compare_settled();
    void compare_all_again();

    // Each step makes the ensemble hold `content` at `path`; Errc::ok (no error) when it does.
    Task<Error> bring_about(const std::string& path, const std::string& content);
    Task<Error> create(const std::string& path, const std::string& content);
    static Task<void> create_parent(std::shared_ptr<State> self, std::string path);
    Task<Error> adopt(const std::string& path, const std::string& content);
    Task<Error>
    take_over(const std::string& path, const std::string& content, const ZnodeData& found);
    Task<Error> replace(const std::string& path, const std::string& content, std::int32_t version);
    Task<Error> overwrite(const std::string& path, const std::string& content);
    Task<Error> take_away(const std::string& path);
    Task<Error> ask_owner(const std::string& mine, const ZnodeData& claim);
    void complain(const std::string& path, const Error& error);

    asio::io_context& io;
    Client& client;
    ReconcilerOptions options;
    Wanted wanted;
    Gone gone;
    Owner owner;
    asio::steady_timer retry;
    bool retry_armed = false;
    bool stopped = false;
    SessionId session{};
    std::uint64_t session_number = 0;  // results from earlier ones do not count

    Entries entries;
    Condition all_settled;
    std::deque<std::string> queue;
    std::vector<std::string> refused;          // for the next retry
    std::set<std::string> crowded_out;         // wanted, but not in the ensemble for lack of room
    std::map<std::string, Error> last_errors;  // of the last write of each path
    std::size_t counted_paths = 0;
    std::size_t counted_bytes = 0;
    bool claim_held = false;  // by this session; without a claim: from the start
    // The last other session that held the claim, and how we asked whether its client is alive.
    struct Asked {
        SessionId session{};
        std::int32_t version = 0;  // of the claim then; an answer changes it
        Clock::time_point until;
        bool has_answered = false;
    } asked;
    std::size_t in_flight = 0;
    Complaints complaints;
    ReconcilerCounts counts;
};

// ---- scheduling

void Reconciler::State::change(const std::string& path, Presence presence) {
    auto [entry, is_new] = entries.try_emplace(path);
    if (is_new) entry->second.presence = presence;
    if (entry->second.generation++ == entry->second.settled_generation) counts.unsettled.add(1);
    enqueue(*entry);
    pump();
}

void Reconciler::State::enqueue(Entries::value_type& entry) {
    if (entry.second.queued || entry.second.on_its_way) return;
    entry.second.queued = true;
    queue.push_back(entry.first);
}

void Reconciler::State::pump() {
    if (stopped) return;
    share_claim();
    if (client.state() != SessionState::connected) return;
    if (options.claim.empty() && !client.claim().is_held()) return;
    while (in_flight < options.in_flight_max && !queue.empty()) {
        // Nothing else is written before this session holds the claim.
        if (!claim_held && !claim_first()) return;
        auto path = std::move(queue.front());
        queue.pop_front();
        const auto entry = entries.find(path);
        if (entry == entries.end()) continue;
        entry->second.queued = false;
        entry->second.on_its_way = true;
        ++in_flight;
        spawn(io, "reconcile", [self = shared_from_this(), path = std::move(path)]() mutable {
            return self->reconcile(std::move(path));
        });
    }
}

void Reconciler::State::share_claim() {
    if (entries.contains(options.claim)) client.claim().set_held(claim_held);
}

// Moves the claim to the front. Returns false if it is not in the queue.
bool Reconciler::State::claim_first() {
    const auto claim = entries.find(options.claim);
    if (claim == entries.end() || !claim->second.queued) return false;
    const auto found = std::find(queue.begin(), queue.end(), options.claim);
    assert(found != queue.end());
    std::rotate(queue.begin(), found, found + 1);
    return true;
}

bool Reconciler::State::fits(const Entries::value_type& entry) const {
    return entry.second.has_room || entry.first == options.claim ||
           client.ephemeral_room(options.session_percent)
               .holds(counted_paths + 1, counted_bytes + entry.first.size());
}

bool Reconciler::State::take_room(Entries::value_type& entry) {
    if (!fits(entry)) return false;
    if (entry.first == options.claim || std::exchange(entry.second.has_room, true)) return true;
    ++counted_paths;
    counted_bytes += entry.first.size();
    return true;
}

void Reconciler::State::wait_for_room(Entries::value_type& entry) {
    crowded_out.insert(entry.first);
    counts.refusals.add();
    if (const auto refusals = complaints.add(Clock::now()); refusals > 0)
        logger(options.logger)
            .error("znode not written path={} why=\"{}\" refusals={}",
                   entry.first,
                   session_is_full,
                   refusals);
}

void Reconciler::State::use_free_room() {
    while (!crowded_out.empty()) {
        auto& entry = *entries.find(*crowded_out.begin());
        if (!take_room(entry)) return;
        crowded_out.erase(crowded_out.begin());
        enqueue(entry);
    }
}

Task<void> Reconciler::State::reconcile(std::string path) {
    const auto self = shared_from_this();
    const auto of_session = session_number;
    const auto generation = entries.at(path).generation;
    const auto content = wanted(path);
    crowded_out.erase(path);
    // Without room, a znode that an earlier release has left in this session must go.
    const bool lacks_room = content && !take_room(*entries.find(path));
    Error error;
    if (content && !lacks_room)
        error = co_await bring_about(path, *content);
    else
        error = co_await take_away(path);
    --in_flight;
    if (stopped) co_return;
    auto& entry = *entries.find(path);
    if (lacks_room && !error) {
        entry.second.on_its_way = false;
        if (entry.second.generation != generation || fits(entry))
            enqueue(entry);
        else
            wait_for_room(entry);
    } else {
        conclude(path, generation, of_session, error);
    }
    pump();
}

void Reconciler::State::conclude(const std::string& path,
                                 std::uint64_t generation,
                                 std::uint64_t of_session,
                                 const Error& error) {
    const auto entry = entries.find(path);
    assert(entry != entries.end());
    entry->second.on_its_way = false;
    // The session has changed since: this result proves nothing.
    if (of_session != session_number) {
        entry->second.presence = Presence::unknown;
        return enqueue(*entry);
    }
    if (error) {
        entry->second.presence = Presence::unknown;
        return retry_later(*entry, error);
    }
    settle(entry, generation);
}

void Reconciler::State::settle(Entries::iterator entry, std::uint64_t generation) {
    auto& [path, at] = *entry;
    last_errors.erase(path);
    if (path == options.claim) {
        claim_held = true;
        if (options.on_claimed) options.on_claimed();
    }
    at.settled_generation = generation;
    std::erase_if(at.waiters, [&](const auto& waiter) {
        if (waiter->generation > generation) return false;
        waiter->reached.set(true);
        return true;
    });
    if (at.generation != generation) return enqueue(*entry);
    counts.unsettled.add(-1);
    if (counts.unsettled.value() == 0) all_settled.notify();
    if (at.presence == Presence::ours) return;
    const auto removed = path;
    if (at.has_room) {
        --counted_paths;
        counted_bytes -= removed.size();
    }
    entries.erase(entry);
    use_free_room();
    gone(removed);
}

void Reconciler::State::retry_later(Entries::value_type& entry, const Error& error) {
    // A broken connection is reported as a session state, and the next one resumes the write.
    if (error == Errc::connection_loss || error == Errc::session_expired) return enqueue(entry);
    refused.push_back(entry.first);
    const bool is_claim = entry.first == options.claim;
    const bool is_taken = is_claim && error == Errc::node_exists;
    if (!is_taken) complain(entry.first, error);
    // A client without permission to write its claim can still write its other znodes.
    if (is_claim) claim_held = !is_taken;
    if (std::exchange(retry_armed, true)) return;
    retry.expires_after(options.retry_after);
    retry.async_wait([weak = weak_from_this()](const Error& cancelled) {
        const auto self = weak.lock();
        if (cancelled || !self || self->stopped) return;
        self->retry_armed = false;
        for (const auto& path : std::exchange(self->refused, {})) {
            const auto found = self->entries.find(path);
            if (found != self->entries.end()) self->enqueue(*found);
        }
        self->pump();
    });
}

void Reconciler::State::complain(const std::string& path, const Error& error) {
    counts.refusals.add();
    last_errors[path] = error;
    const auto refusals = complaints.add(Clock::now());
    if (refusals == 0) return;
    logger(options.logger)
        .warn("znode not written path={} why=\"{}\" refusals={}", path, error.message(), refusals);
}

// The event of our own write arrives while that is in flight. Any other event is another client's.
void Reconciler::State::heard(const WatcherEvent& event) {
    const auto entry = entries.find(event.path);
    if (entry == entries.end() || entry->second.on_its_way) return;
    doubt(*entry);
    pump();
}

// Reads the znode again, unless a write is in flight, which compares it anyway.
void Reconciler::State::doubt(Entries::value_type& entry) {
    auto& at = entry.second;
    if (at.generation != at.settled_generation) return;
    --at.settled_generation;
    counts.unsettled.add(1);
    at.presence = Presence::unknown;
    enqueue(entry);
}

void Reconciler::State::compare_settled() {
    for (auto& entry : entries) doubt(entry);
}

// A new session owns nothing yet, but znodes of an earlier one may still exist.
void Reconciler::State::compare_all_again() {
    ++session_number;
    claim_held = options.claim.empty();
    share_claim();
    compare_settled();
    for (auto& entry : entries) {
        entry.second.presence = Presence::unknown;
        enqueue(entry);
    }
}

// ---- one path

Task<Error> Reconciler::State::bring_about(const std::string& path, const std::string& content) {
    auto& entry = entries.at(path);  // Not erased before it is settled.
    const auto hash = std::hash<std::string>{}(content);
    if (entry.presence == Presence::ours && entry.written == hash) co_return Error{};
    if (path == options.claim && options.may_claim && !options.may_claim()) {
        asked = {};  // The owner may have died by the next attempt.
        co_return Errc::node_exists;
    }
    Error error;
    switch (entry.presence) {
        case Presence::unknown: error = co_await adopt(path, content); break;
        case Presence::absent: error = co_await create(path, content); break;
        case Presence::ours: error = co_await overwrite(path, content); break;
    }
    if (!error) {
        entry.presence = Presence::ours;
        entry.written = hash;
    }
    co_return error;
}

Task<Error> Reconciler::State::create(const std::string& path, const std::string& content) {
    constexpr int attempts = 5;  // A container may be reaped before it has its first child.
    if (options.lacks_parent && options.lacks_parent(path))
        spawn(io, "reconcile", create_parent(shared_from_this(), path));
    Error error;
    for (int i = 0; i < attempts; ++i) {
        const auto made = co_await client.create(path, content, CreateMode::ephemeral);
        if (made) {
            counts.writes.add();
            co_return Error{};
        }
        error = made.error();
        if (error == Errc::node_exists) co_return co_await adopt(path, content);
        if (error != Errc::no_node) co_return error;
        error = co_await ensure_parent(client, path, options.parent_mode(path));
        if (error) co_return error;
    }
    co_return error;
}

// If this fails, so does the child's creation, which then tries again.
Task<void> Reconciler::State::create_parent(std::shared_ptr<State> self, std::string path) {
    const auto mode = self->options.parent_mode(path);
    co_await ensure_parent(self->client, std::move(path), mode);
}

// The znode may exist. This session may have created it before the connection broke or the process
// restarted. Or it belongs to an earlier session that has not expired yet.
Task<Error> Reconciler::State::adopt(const std::string& path, const std::string& content) {
    constexpr int attempts = 5;  // It may expire or be removed between two steps.
    Error error = Errc::runtime_inconsistency;
    for (int i = 0; i < attempts; ++i) {
        const auto found = co_await client.get_data(path);
        if (!found && found.error() != Errc::no_node) co_return found.error();
        if (found && found->stat.ephemeral_owner == client.session().id) {
            if (found->data == content) co_return Error{};
            co_return co_await overwrite(path, content);
        }
        if (found) {
            error = co_await take_over(path, content, found.value());
            if (error == Errc::bad_version || error == Errc::no_node) continue;
            co_return error;
        }
        const auto made = co_await client.create(path, content, CreateMode::ephemeral);
        if (made) {
            counts.writes.add();
            co_return Error{};
        }
        error = made.error();
        if (error == Errc::no_node) {
            if (const auto failed = co_await ensure_parent(client, path, options.parent_mode(path)))
                co_return failed;
        } else if (error != Errc::node_exists) {
            co_return error;
        }
    }
    co_return error;
}

Task<Error> Reconciler::State::take_over(const std::string& path,
                                         const std::string& content,
                                         const ZnodeData& found) {
    // A live client's znode is ephemeral.
    if (found.stat.ephemeral_owner != SessionId{} && path == options.claim) {
        const auto taken = co_await ask_owner(content, found);
        if (taken) co_return taken;
    }
    counts.takeovers.add();
    co_return co_await replace(path, content, found.stat.version);
}

// In one transaction, so that no reader finds the znode missing.
Task<Error> Reconciler::State::replace(const std::string& path,
                                       const std::string& content,
                                       std::int32_t version) {
    std::vector<Op> ops;
    ops.emplace_back(RemoveOp{path, version});
    ops.emplace_back(CreateOp{path, content, CreateMode::ephemeral});
    if (const auto error = co_await commit_all(client, std::move(ops))) co_return error;
    counts.writes.add();
    co_return Error{};
}

Task<Error> Reconciler::State::overwrite(const std::string& path, const std::string& content) {
    const auto set = co_await client.set_data(path, content);
    if (set) {
        counts.writes.add();
        co_return Error{};
    }
    // Another client removed it: create it again.
    if (set.error() == Errc::no_node) co_return co_await create(path, content);
    co_return set.error();
}

Task<Error> Reconciler::State::take_away(const std::string& path) {
    auto& entry = entries.at(path);
    if (entry.presence != Presence::absent) {
        const auto removed = co_await client.remove(path);
        if (!removed && removed.error() != Errc::no_node) co_return removed.error();
        if (removed) counts.writes.add();
    }
    entry.presence = Presence::absent;
    co_return Error{};
}

// Returns node_exists while another client may hold the claim. It changes that client's claim,
// which a live client repairs at once. So a client that lost its session is soon back, and cannot
// fight with a rival or with a copy of itself. Each owner is asked once: later it may just be
// disconnected for a moment.
Task<Error> Reconciler::State::ask_owner(const std::string& mine, const ZnodeData& claim) {
    const auto whose = claim.stat.ephemeral_owner;
    if (asked.session != whose) {
        const auto changed =
            co_await client.set_data(options.claim, claim.data + "\n", claim.stat.version);
        if (!changed && changed.error() != Errc::bad_version) co_return changed.error();
        if (changed) asked = {whose, changed->version, Clock::now() + options.retry_after * 3 / 2};
        co_return Errc::node_exists;
    }
    // The question of a third client changes the version, too.
    if (claim.stat.version != asked.version && !claim.data.ends_with('\n'))
        asked.has_answered = true;
    if (asked.has_answered) {
        if (options.on_rival && !stopped) options.on_rival(mine, claim.data);
        co_return Errc::node_exists;
    }
    // A claim that is not repaired in time belongs to a dead client.
    co_return Clock::now() < asked.until ? Error(Errc::node_exists) : Error{};
}

// ---- public functions

Reconciler::Reconciler(
    asio::io_context& io, Client& client, ReconcilerOptions options, Wanted wanted, Gone gone)
    : state_(std::make_shared<State>(
          io, client, std::move(options), std::move(wanted), std::move(gone))) {
    state_->claim_held = state_->options.claim.empty();
    client.on_event([weak = state_->weak_from_this()](const WatcherEvent& event) {
        const auto state = weak.lock();
        if (state && !state->stopped) state->heard(event);
    });
    if (!state_->options.claim.empty()) return;
    client.claim().on_held([weak = state_->weak_from_this()] {
        if (const auto state = weak.lock()) state->pump();
    });
}

Reconciler::~Reconciler() { stop(); }

void Reconciler::changed(const std::string& path) {
    assert(state_->owner.here());
    state_->change(path, Presence::absent);
}

void Reconciler::compare() {
    assert(state_->owner.here());
    state_->compare_settled();
    state_->pump();
}

void Reconciler::compare(const std::string& path) {
    assert(state_->owner.here());
    const auto entry = state_->entries.find(path);
    if (entry == state_->entries.end()) return;
    state_->doubt(*entry);
    state_->pump();
}

void Reconciler::restored(const std::string& path) { state_->change(path, Presence::unknown); }

Task<bool> Reconciler::reached(std::string path, std::chrono::milliseconds patience) {
    const auto state = state_;
    const auto entry = state->entries.find(path);
    if (entry == state->entries.end()) co_return true;
    auto& at = entry->second;
    if (at.generation == at.settled_generation) co_return true;
    const auto waiter = std::make_shared<State::Waiter>(state->io, at.generation, patience);
    at.waiters.push_back(waiter);
    const auto is_reached = co_await waiter->reached.wait();
    if (!is_reached) {
        const auto still = state->entries.find(path);
        if (still != state->entries.end()) std::erase(still->second.waiters, waiter);
    }
    co_return is_reached.has_value();
}

void Reconciler::on_session_state(SessionState session_state) {
    auto& state = *state_;
    assert(state.owner.here());
    if (session_state == SessionState::expired) {
        state.session = {};
        state.compare_all_again();
    }
    if (session_state != SessionState::connected) return;
    const auto now = state.client.session().id;
    if (state.session != now && state.session != SessionId{}) state.compare_all_again();
    state.session = now;
    state.use_free_room();
    state.pump();
}

void Reconciler::stop() {
    auto& state = *state_;
    state.stopped = true;
    state.retry.cancel();
    for (auto& [path, entry] : state.entries) {
        for (const auto& waiter : entry.waiters) waiter->reached.give_up();
    }
}

Task<bool> Reconciler::withdraw(std::string farewell) {
    constexpr std::ptrdiff_t batch_max = 1000;
    const auto state = state_;
    assert(state->stopped);
    std::vector<Op> removals;
    bool is_claimed = false;
    for (const auto& [path, entry] : state->entries) {
        if (entry.presence != Presence::ours) continue;
        if (path == state->options.claim)
            is_claimed = true;
        else
            removals.emplace_back(RemoveOp{path});
    }
    if (is_claimed) co_await state->client.set_data(state->options.claim, std::move(farewell));
    for (auto from = removals.begin(); from != removals.end();) {
        const auto to = from + std::min(batch_max, removals.end() - from);
        std::vector<Op> batch(from, to);
        co_await state->client.multi(std::move(batch));
        from = to;
    }
    co_return !removals.empty();
}

bool Reconciler::settled() const { return state_->counts.unsettled.value() == 0; }

Task<bool> Reconciler::await_settled(std::chrono::milliseconds patience) {
    const auto state = state_;
    const auto deadline = Clock::now() + patience;
    while (state->counts.unsettled.value() != 0 && Clock::now() < deadline)
        co_await state->all_settled.wait(deadline);
    co_return state->counts.unsettled.value() == 0;
}

std::string Reconciler::find_refusal() const {
    if (!state_->crowded_out.empty()) return std::string(session_is_full);
    return state_->last_errors.empty() ? "" : state_->last_errors.begin()->second.message();
}

const std::set<std::string>& Reconciler::crowded_out() const { return state_->crowded_out; }

const ReconcilerCounts& Reconciler::counts() const { return state_->counts; }

}  // namespace coord
