#include "agent/status/overview/host_keeper.hpp"

#include "agent/base/host/ending.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/discovery/gate/permit.hpp"
#include "agent/status/overview/core_state.hpp"
#include "agent/status/overview/host_book.hpp"
#include "agent/status/overview/host_sightings.hpp"
#include "coord/base/async.hpp"
#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"
#include "coord/base/path_component.hpp"
#include "coord/recipe/mirror.hpp"
#include "coord/recipe/update_znode.hpp"

#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace agent::overview {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds look_every{1};
constexpr std::chrono::minutes review_every{1};
constexpr std::chrono::seconds own_writes_patience{5};
constexpr std::size_t written_at_once_max = 500;
constexpr std::size_t bytes_at_once_max = 256U << 10U;
constexpr int writes_in_a_row_max = 20;
constexpr std::size_t namesakes_read_max = 10'000;

std::string record_path(const std::string& node) {
    return std::string(hosts_root) + "/" + escape_component(node);
}

struct WrittenHost {
    std::string node;
    std::int32_t version = 0;          // of its znode
    std::optional<HostRecord> record;  // missing: malformed, so it is written again
};

Parsed<WrittenHost> read_written(const std::string& node, const coord::CachedZnode& znode) {
    return {WrittenHost{node, znode.stat.version, decode_host(znode.data).value}, {}};
}

// An agent can write only the znodes whose names end with its node.
Parsed<bulletins::Namesake> read_namesake(const std::string&, const coord::CachedZnode& znode) {
    constexpr std::size_t bytes_max = 1024;
    if (znode.data.size() > bytes_max) return {};
    auto read = decode_fields<bulletins::Namesake>(znode.data);
    if (!read.value || !znode.path.ends_with(instance_name("", read.value->node))) return {};
    read.value->since_ms = znode.stat.ctime;
    return read;
}

}  // namespace

struct HostKeeper::State : std::enable_shared_from_this<State> {
    // Exists only while this agent is the master.
    struct Term {
        explicit Term(State& state)
            : cache(state.client, std::string(hosts_root), 1, written.callbacks()),
              namesakes_cache(
                  state.client, std::string(bulletins::namesakes_root), 1, namesakes.callbacks()) {
            namesakes.subscribe([this](const auto&) { is_changed = true; });
            written.subscribe([this](const auto& step) { take(*step); });
        }

        void take(const coord::MirrorStep<WrittenHost>& step);
        std::vector<coord::Op> next_writes(std::vector<std::string>& nodes) const;

        coord::MetricSet metrics;  // not reported
        coord::SkippedZnodes skipped{"agent.overview", metrics, "", ""};
        coord::Mirror<WrittenHost> written{{read_written, skipped}};
        coord::Mirror<bulletins::Namesake> namesakes{{read_namesake, skipped, namesakes_read_max}};
        HostRecords known;  // what is written, and the master's changes to it
        Ages ages;          // of the absences in them
        std::set<std::string, std::less<>> unwritten;  // nodes whose record is newer than the znode
        std::set<std::string> forgotten;  // nodes that may have left the permit of a reboot
        std::optional<Clock::time_point> judges_all_from;
        std::optional<bulletins::HostsBulletin> told_hosts;
        bulletins::CoreBulletin told_core;
        StuckServers stuck;
        bool is_changed = false;
        std::optional<boost::asio::steady_timer> stopping;  // cancelled after the last step
        Clock::time_point review_at;   // if nothing changes: hosts are forgotten after some time
        Clock::time_point next_early;  // not looked at again before that, even if a host vanishes
        coord::TreeCache cache;
        coord::TreeCache namesakes_cache;
    };
    using TermPtr = std::shared_ptr<Term>;

    State(coord::Client& of_agent, bulletins::BulletinStore& store, HostKeeperOptions given)
        : client(of_agent), bulletins(store), options(std::move(given)) {}

    coord::Task<void> work(TermPtr now);
    coord::Task<void> tell_core(TermPtr now);
    void tell_hosts(Term& now);
    coord::Task<bool> write(TermPtr now);
    coord::Task<void> remove_permits(TermPtr now);

    coord::Client& client;
    bulletins::BulletinStore& bulletins;
    HostKeeperOptions options;
    HostSightings sightings;
    TermPtr term;  // null: this agent is not the master
    coord::Loop loop{client.io(), "host keeper", {.every = look_every}, [this](const auto&) {
                         return work(term);
                     }};
};

// ---- the records

void HostKeeper::State::Term::take(const coord::MirrorStep<WrittenHost>& step) {
    is_changed = true;
    for (const auto& change : step.changes) {
        const auto& node = change.either().node;
        if (!change.after) forgotten.insert(node);
        if (unwritten.contains(node)) continue;
        if (change.after && change.after->record)
            known[node] = *change.after->record;
        else
            known.erase(node);
    }
}

std::vector<coord::Op> HostKeeper::State::Term::next_writes(std::vector<std::string>& nodes) const {
    std::vector<coord::Op> ops;
    std::size_t bytes = 0;
    for (const auto& node : unwritten) {
        if (ops.size() >= written_at_once_max || bytes > bytes_at_once_max) break;
        nodes.push_back(node);
        const auto record = known.find(node);
        const auto there = written.find(node);
        if (record == known.end()) {
            if (there) ops.emplace_back(coord::RemoveOp{record_path(node), there->version});
            continue;
        }
        auto content = encode(record->second);
        bytes += content.size();
        if (there)
            ops.emplace_back(
                coord::SetDataOp{record_path(node), std::move(content), there->version});
        else
            ops.emplace_back(coord::CreateOp{record_path(node), std::move(content)});
    }
    return ops;
}

// ---- the master's work

coord::Task<void> HostKeeper::State::work(TermPtr now) {
    const auto self = shared_from_this();
    const bool is_last = now->stopping.has_value();
    if (!is_last) co_await tell_core(now);
    if (term != now || !now->cache.synced() || !sightings.is_synced()) co_return;
    tell_hosts(*now);
    for (int i = 0; i < writes_in_a_row_max && term == now; ++i) {
        const bool has_written = co_await write(now);
        if (!has_written) break;
    }
    if (is_last && now->stopping) now->stopping->cancel();
    co_await remove_permits(now);
}

coord::Task<void> HostKeeper::State::tell_core(TermPtr now) {
    if (!options.list_servers) co_return;
    const auto answer = co_await options.list_servers();
    const bool is_known = answer.verdict == coord::MembershipAnswer::Verdict::done;
    if (term != now || !is_known || answer.servers.empty()) co_return;
    const auto& before = now->told_core.servers.empty() ? bulletins.now().core : now->told_core;
    auto core = describe_core(answer, sightings.servers(), before, options.clock_ms());
    now->stuck.mark(answer, Clock::now(), core);
    if (core == now->told_core) co_return;
    now->told_core = core;
    bulletins.put(std::move(core));
}

void HostKeeper::State::tell_hosts(Term& now) {
    if (!now.judges_all_from)
        now.judges_all_from = Clock::now() + client.session_timeout() + options.patience;
    const bool judges_all = Clock::now() >= *now.judges_all_from;
    if (!std::exchange(now.is_changed, false) && Clock::now() < now.review_at) return;
    now.review_at = judges_all ? Clock::now() + review_every : *now.judges_all_from;
    auto changes = review(now.known,
                          sightings.here(),
                          sightings.gone(),
                          judges_all ? Judged::all : Judged::seen_leaving,
                          {steady_now(), options.clock_ms()},
                          now.ages);
    for (auto& [node, record] : changes) {
        if (record)
            now.known[node] = std::move(*record);
        else
            now.known.erase(node);
        now.unwritten.insert(node);
    }
    auto hosts = list_absent(now.known, sightings.here());
    for (const auto& [name, namesake] : now.namesakes.entries())
        if (hosts.namesakes.size() < bulletins::namesakes_max) hosts.namesakes.push_back(*namesake);
    if (hosts == now.told_hosts) return;
    now.told_hosts = hosts;
    bulletins.put(std::move(hosts));
}

// Returns whether it has written records, and knows their new versions.
coord::Task<bool> HostKeeper::State::write(TermPtr now) {
    std::vector<std::string> nodes;
    auto ops = now->next_writes(nodes);
    if (ops.empty()) now->unwritten.clear();  // Only records that were never written have gone.
    if (ops.empty()) co_return false;
    const auto error = co_await coord::commit_all(client, std::move(ops));
    if (term != now) co_return false;
    if (!error) {
        for (const auto& node : nodes) now->unwritten.erase(node);
        const auto read = co_await now->cache.reached(client.last_zxid(), own_writes_patience);
        co_return read.has_value();
    }
    coord::logger("agent.overview").warn("hosts not written error={}", error.message());
    co_return false;
}

coord::Task<void> HostKeeper::State::remove_permits(TermPtr now) {
    while (term == now && !now->forgotten.empty()) {
        const auto node = *now->forgotten.begin();
        const auto path = gate::permits_path(node);
        const auto found = co_await client.get_data(path);
        if (!found && found.error() != coord::Errc::no_node)
            co_return;  // The next look tries again.
        if (found && found->stat.ephemeral_owner == coord::SessionId() &&
            !sightings.here().contains(node)) {
            const auto removed = co_await client.remove(path, found->stat.version);
            // A server of release 0.3.0 refuses it.
            if (!removed && removed.error() != coord::Errc::no_auth) co_return;
        }
        now->forgotten.erase(node);
    }
}

// ---- HostKeeper

HostKeeper::HostKeeper(coord::Client& client,
                       bulletins::BulletinStore& bulletins,
                       HostKeeperOptions options)
    : state_(std::make_shared<State>(client, bulletins, std::move(options))) {}
HostKeeper::~HostKeeper() { end(); }

void HostKeeper::publish(const catalog::Publication& publication) {
    auto& state = *state_;
    if (!state.sightings.apply(publication) || !state.term) return;
    auto& now = *state.term;
    now.is_changed = true;
    if (Clock::now() < now.next_early) return;
    now.next_early = Clock::now() + look_every;
    state.loop.wake();
}

void HostKeeper::begin() {
    state_->term = std::make_shared<State::Term>(*state_);
    state_->term->namesakes_cache.start();
    state_->term->cache.start();
    state_->loop.start();
}

void HostKeeper::end() {
    state_->loop.stop();
    const auto term = std::exchange(state_->term, nullptr);
    if (!term) return;
    term->cache.stop();
    term->namesakes_cache.stop();
}

coord::Task<void> HostKeeper::stop(host::Ending /*ending*/) {
    const auto state = state_;
    const auto now = state->term;
    if (!now || !now->cache.synced() || !state->sightings.is_synced()) co_return;
    if (!now->is_changed && now->unwritten.empty()) co_return;
    state->loop.wake();
    auto& done = now->stopping.emplace(state->client.io(), std::chrono::seconds(1));
    co_await done.async_wait(coord::use_tuple);
}

coord::Task<HostKeeper::Forgotten> HostKeeper::forget(std::string node) {
    const auto state = state_;
    const auto removed = co_await state->client.remove(record_path(node));
    if (removed) co_return Forgotten::done;
    if (removed.error() == coord::Errc::no_node) co_return Forgotten::unknown;
    co_return removed.error() == coord::Errc::no_auth ? Forgotten::refused : Forgotten::failed;
}

}  // namespace agent::overview
