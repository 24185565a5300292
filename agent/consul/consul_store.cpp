#include "agent/consul/consul_store.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/cluster/keys/kv_generations.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/owner.hpp"
#include "coord/base/uuid.hpp"
#include "coord/recipe/update_znode.hpp"

#include <cassert>
#include <chrono>
#include <map>
#include <random>
#include <set>
#include <utility>

namespace agent::consul {
namespace {

using coord::Errc;
using coord::Result;

constexpr int races_max = 100;  // if others write the same znodes
constexpr std::chrono::seconds records_patience{5};
constexpr std::chrono::seconds master_patience{3};

KvPlan written_at(CatalogIndex index, KvPlan planned) {
    for (auto& result : planned.results) {
        if (!result.is_written) continue;
        result.entry.modify_index = index;
        if (result.entry.create_index == CatalogIndex{}) result.entry.create_index = index;
    }
    return planned;
}

}  // namespace

struct ConsulStore::State {
    State(coord::Client& of_agent, keys::KvStore& keys)
        : client(of_agent),
          kv(keys),
          cache(client,
                std::string(consul_root),
                2,
                {.put = [this](const auto& znode) { records.put(znode); },
                 .removed = [this](auto path, auto) { records.removed(path); },
                 .settled = [this](auto zxid) { settled(zxid); }}) {}

    void settled(coord::Zxid zxid);
    coord::Task<Result<void>> reached(coord::Zxid zxid);
    coord::Task<Result<void>> sync();
    coord::Task<Result<void>> sync_held(const keys::KeyHolds& held);
    coord::Task<Result<void>> make_roots();
    coord::Task<Result<Ending>>
    end_here(const std::string& id, std::optional<std::int32_t> renewal, const keys::KeyHolds& all);
    coord::Task<Result<bool>> have_master_end(const std::string& session);
    coord::Task<Result<coord::Zxid>> commit(std::vector<coord::Op> ops);
    coord::Task<Result<KvPlan>> plan_guarded(const std::vector<KvOperation>& operations);
    coord::Task<Result<keys::Generations>> read_generations_of(const std::string& session);

    // Returns a number that no other event has.
    static std::int64_t random() {
        std::random_device device;
        return static_cast<std::int64_t>(device()) << 31U |
               static_cast<std::int64_t>(device() >> 1U);
    }

    coord::Client& client;
    keys::KvStore& kv;
    ConsulRecords records;
    coord::TreeCache cache;
    coord::Owner owner;
    std::vector<ConsulSubscriber> subscribers;
    KeyEnded key_ended = [](const auto&, const auto&) {};
    bool is_published = false;
    std::multimap<std::string, coord::Awaited<bool>> endings;  // by session
};

void ConsulStore::State::settled(coord::Zxid zxid) {
    auto changes = std::make_shared<ConsulPublication>(records.take_changes(to_index(zxid)));
    if (!std::exchange(is_published, true)) changes->events.clear();
    for (const auto& subscriber : subscribers) subscriber(changes);
    for (auto& [session, ended] : endings)
        if (!records.sessions().contains(session)) ended.set(true);
}

coord::Task<Result<void>> ConsulStore::State::reached(coord::Zxid zxid) {
    if (const auto in_kv = co_await kv.reached(zxid); !in_kv) co_return in_kv.error();
    co_return co_await cache.reached(zxid, records_patience);
}

coord::Task<Result<void>> ConsulStore::State::sync() {
    const auto synced = co_await client.sync(std::string(consul_root));
    if (!synced) co_return synced.error();
    co_return co_await reached(client.last_zxid());
}

coord::Task<Result<void>> ConsulStore::State::make_roots() {
    for (const auto root :
         {kv_root, sessions_root, lock_delays_root, renewals_root, queries_root, events_root}) {
        const auto made = co_await client.ensure_path(std::string(root));
        if (!made) co_return made.error();
    }
    co_return Result<void>();
}

// Only an agent with all keys knows which of them a session has locked. Without its renewal, the
// session can lock no more, and the master ends it. Returns whether that has happened in time.
coord::Task<Result<bool>> ConsulStore::State::have_master_end(const std::string& session) {
    using Ended = Result<bool>;
    const auto removed = co_await client.remove(renewal_path(session));
    if (!removed && removed.error() != Errc::no_node)
        co_return Ended(boost::system::in_place_error, removed.error());
    if (const auto current = co_await sync(); !current)
        co_return Ended(boost::system::in_place_error, current.error());
    if (records.sessions().contains(session)) {
        const auto deadline = std::chrono::steady_clock::now() + master_patience;
        const auto ending = endings.emplace(std::piecewise_construct,
                                            std::forward_as_tuple(session),
                                            std::forward_as_tuple(client.io(), deadline));
        const auto has_ended = co_await ending->second.wait();
        endings.erase(ending);
        if (!has_ended) co_return false;
    }
    if (const auto seen = co_await reached(client.last_zxid()); !seen)
        co_return Ended(boost::system::in_place_error, seen.error());
    co_return true;
}

// Returns the transaction's zxid. Fails with a conflict (coord::is_conflict) if the views were
// outdated; then they are current again. Creates missing roots of the tree.
coord::Task<Result<coord::Zxid>> ConsulStore::State::commit(std::vector<coord::Op> ops) {
    const auto done = co_await client.multi(std::move(ops));
    if (!done) co_return done.error();
    const auto zxid = client.last_zxid();
    const auto error = done->first_error();
    if (error == Errc::no_node) {
        if (const auto made = co_await make_roots(); !made) co_return made.error();
    }
    if (error == Errc::ok) {
        if (const auto seen = co_await reached(zxid); !seen) co_return seen.error();
        co_return zxid;
    }
    if (coord::is_conflict(error)) {
        if (const auto current = co_await sync(); !current) co_return current.error();
    }
    co_return error;
}

// The first plan only says which generations matter. The view must be newer than their versions.
coord::Task<Result<KvPlan>>
ConsulStore::State::plan_guarded(const std::vector<KvOperation>& operations) {
    auto planned = plan(operations, kv.entries(), records);
    auto paths = keys::generations_in(planned.ops);
    if (paths.empty()) co_return planned;
    const auto generations = co_await keys::read_generations(client, std::move(paths));
    if (!generations) co_return generations.error();
    if (const auto seen = co_await kv.reached(client.last_zxid()); !seen) co_return seen.error();
    planned = plan(operations, kv.entries(), records);
    keys::expect_generations(*generations, planned.ops);
    co_return planned;
}

coord::Task<Result<keys::Generations>>
ConsulStore::State::read_generations_of(const std::string& session) {
    std::set<std::string> paths;
    for (const auto& held : kv.locked_by(session)) paths.insert(keys::generation_path(held->key));
    return keys::read_generations(client, std::move(paths));
}

coord::Task<Result<void>> ConsulStore::State::sync_held(const keys::KeyHolds& held) {
    const auto current = co_await sync();
    if (current && keys::is_any_dropped(held)) co_return Errc::quota_exceeded;
    co_return current;
}

coord::Task<Result<Ending>> ConsulStore::State::end_here(const std::string& id,
                                                         std::optional<std::int32_t> renewal,
                                                         const keys::KeyHolds& all) {
    coord::Error error = Errc::bad_version;
    for (int races = 0; races < races_max;) {
        // After sync(), the view has all keys that were locked before this version was read.
        const auto last = co_await client.exists(renewal_path(id));
        if (!last && last.error() != Errc::no_node) co_return last.error();
        if (renewal && last && last->version != *renewal) co_return Ending::renewed;
        const auto generations = co_await read_generations_of(id);
        if (!generations) co_return generations.error();
        const auto current = co_await sync_held(all);
        if (!current) co_return current.error();
        const auto& sessions = records.sessions();
        const auto session = sessions.find(id);
        if (session == sessions.end()) co_return Ending::gone;
        const auto ending = session->second;
        const auto keys = kv.locked_by(id);
        auto end =
            plan_end(*ending, last ? std::optional(last->version) : std::nullopt, keys, records);
        keys::expect_generations(*generations, end.ops);
        const auto done = co_await commit(std::move(end.ops));
        for (std::size_t i = 0; done && i < end.keys; ++i) key_ended(*ending, *keys[i]);
        if (done && end.is_complete) co_return Ending::gone;
        if (done) continue;
        error = done.error();
        if (!coord::is_conflict(error)) break;
        ++races;
    }
    co_return error;
}

ConsulStore::ConsulStore(coord::Client& client, keys::KvStore& kv)
    : state_(std::make_shared<State>(client, kv)) {}
ConsulStore::~ConsulStore() { stop(); }

void ConsulStore::subscribe(ConsulSubscriber subscriber) {
    state_->subscribers.push_back(std::move(subscriber));
}
void ConsulStore::on_key_ended(KeyEnded callback) { state_->key_ended = std::move(callback); }

void ConsulStore::start() { state_->cache.start(); }
void ConsulStore::stop() { state_->cache.stop(); }

coord::Task<Result<std::string>> ConsulStore::create(Session session) {
    const auto state = state_;
    assert(state->owner.here());
    if (!state->records.has_room(session.owner)) co_return Errc::quota_exceeded;
    const auto id = coord::random_uuid();
    const auto content = boost::json::serialize(fields_json(session, &Keys::znode));
    if (content.size() > session_bytes_max) co_return Errc::bad_arguments;
    Result<coord::Zxid> made = Errc::no_node;
    for (int i = 0; i < races_max && !made && coord::is_conflict(made.error()); ++i) {
        std::vector<coord::Op> ops;
        ops.emplace_back(coord::CreateOp{session_path(id), content});
        ops.emplace_back(coord::CreateOp{renewal_path(id), ""});
        made = co_await state->commit(std::move(ops));
    }
    if (!made) co_return made.error();
    co_return id;
}

coord::Task<Result<std::shared_ptr<const Session>>> ConsulStore::renew(std::string id) {
    const auto state = state_;
    assert(state->owner.here());
    std::shared_ptr<const Session> session;
    const auto renewed = co_await state->client.set_data(renewal_path(id), "");
    if (!renewed && renewed.error() == Errc::no_node) co_return session;
    if (!renewed) co_return renewed.error();
    const auto& sessions = state->records.sessions();
    if (!sessions.contains(id)) {
        if (const auto current = co_await state->sync(); !current) co_return current.error();
    }
    if (const auto found = sessions.find(id); found != sessions.end()) session = found->second;
    co_return session;
}

coord::Task<Result<Ending>> ConsulStore::end(std::string id, std::optional<std::int32_t> renewal) {
    const auto state = state_;
    assert(state->owner.here());
    if (!renewal && !state->kv.follows_all()) {
        const auto has_ended = co_await state->have_master_end(id);
        if (!has_ended) co_return has_ended.error();
        if (*has_ended) co_return Ending::gone;
    }
    const auto all = co_await state->kv.hold(keys::keys_below(""));
    if (!all) co_return all.error();
    co_return co_await state->end_here(id, renewal, *all);
}

coord::Task<Result<KvPlan>> ConsulStore::run(std::vector<KvOperation> operations) {
    const auto state = state_;
    assert(state->owner.here());
    const auto held = co_await state->kv.hold(ranges_in(operations));
    if (!held) co_return held.error();
    coord::Error error = Errc::bad_version;
    bool is_current = false;
    for (int i = 0; i < races_max; ++i) {
        auto guarded = co_await state->plan_guarded(operations);
        if (!guarded) co_return guarded.error();
        if (keys::is_any_dropped(*held)) co_return Errc::quota_exceeded;
        auto planned = std::move(*guarded);
        // Another agent's recent write may change the verdict.
        if (!planned.failures.empty() && !std::exchange(is_current, true)) {
            if (const auto current = co_await state->sync(); !current) co_return current.error();
            continue;
        }
        if (planned.ops.empty()) co_return planned;
        if (wire_bytes(planned.ops) > multi_bytes_max) co_return Errc::quota_exceeded;
        const auto done = co_await state->commit(std::move(planned.ops));
        if (done) co_return written_at(to_index(*done), std::move(planned));
        error = done.error();
        if (!coord::is_conflict(error)) break;
        is_current = true;
    }
    co_return error;
}

coord::Task<Result<UserEvent>> ConsulStore::fire(UserEvent event) {
    const auto state = state_;
    assert(state->owner.here());
    event.salt = state->random();
    const auto content = boost::json::serialize(fields_json(event, &Keys::znode));
    const auto path = std::string(events_root) + "/e-";
    const auto mode = coord::CreateMode::persistent_sequential;
    auto made = co_await state->client.create(path, content, mode);
    if (!made && made.error() == Errc::no_node) {
        if (const auto roots = co_await state->make_roots(); !roots) co_return roots.error();
        made = co_await state->client.create(path, content, mode);
    }
    if (!made) co_return made.error();
    // So the caller finds its event in the list at once. The event is fired even if this times out.
    static_cast<void>(co_await state->reached(made->stat.czxid));
    event.index = to_index(made->stat.czxid);
    co_return event;
}

coord::Task<Result<QueryVerdict>> ConsulStore::put_query(PreparedQuery query, bool is_new) {
    const auto state = state_;
    assert(state->owner.here());
    if (const auto current = co_await state->sync(); !current) co_return current.error();
    const auto& queries = state->records.queries();
    if (is_new && queries.contains(query.id))
        co_return QueryVerdict{{}, "Invalid prepared query: its ID is in use"};
    if (!is_new && !queries.contains(query.id))
        co_return QueryVerdict{{}, "Cannot modify non-existent prepared query: '" + query.id + "'"};
    if (auto fault = find_fault(query, queries)) co_return QueryVerdict{{}, std::move(*fault)};
    query.ttl = net::spell_for_go(query.ttl);
    if (!query.session.empty() && !state->records.sessions().contains(query.session))
        co_return QueryVerdict{{}, "invalid session \"" + query.session + "\""};
    const auto content = boost::json::serialize(fields_json(query, &Keys::znode));
    if (content.size() > query_bytes_max || (is_new && queries.size() >= queries_max))
        co_return QueryVerdict{{},
                               "Invalid prepared query: it is too large, or there are too many"};
    if (query.id.empty()) query.id = coord::random_uuid();
    coord::Error error = Errc::no_node;
    for (int i = 0; i < 2 && error == Errc::no_node; ++i) {
        std::vector<coord::Op> ops;
        if (is_new)
            ops.emplace_back(coord::CreateOp{query_path(query.id), content});
        else
            ops.emplace_back(coord::SetDataOp{query_path(query.id), content});
        const auto done = co_await state->commit(std::move(ops));
        error = done ? coord::Error{} : done.error();
    }
    if (error == Errc::node_exists)
        co_return QueryVerdict{{}, "Invalid prepared query: its ID is in use"};
    if (error) co_return error;
    co_return QueryVerdict{query.id, {}};
}

coord::Task<Result<QueryVerdict>> ConsulStore::remove_query(std::string id) {
    const auto state = state_;
    assert(state->owner.here());
    std::vector<coord::Op> ops;
    ops.emplace_back(coord::RemoveOp{query_path(id)});
    const auto done = co_await state->commit(std::move(ops));
    if (!done && done.error() == Errc::no_node)
        co_return QueryVerdict{{}, "Cannot modify non-existent prepared query: '" + id + "'"};
    if (!done) co_return done.error();
    co_return QueryVerdict{id, {}};
}

coord::Task<Result<void>> ConsulStore::sync() {
    const auto state = state_;
    co_return co_await state->sync();
}

coord::Task<Result<std::optional<coord::LockParty>>> ConsulStore::find_master() {
    using Found = std::optional<coord::LockParty>;
    const auto lock = co_await coord::read_lock(state_->client, std::string(master_path));
    if (!lock) co_return lock.error();
    co_return lock->owners.empty() ? Found() : Found(lock->owners.front());
}

const ConsulRecords& ConsulStore::records() const { return state_->records; }

std::vector<coord::Metric> ConsulStore::metrics() const { return state_->records.metrics(); }

}  // namespace agent::consul
