#include "agent/cluster/bulletins/bulletin_store.hpp"

#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"
#include "coord/proto/path.hpp"
#include "coord/recipe/skipped_znodes.hpp"
#include "coord/recipe/tree_cache.hpp"
#include "coord/recipe/update_znode.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

namespace agent::bulletins {
namespace {

constexpr std::chrono::seconds write_every{1};

std::string path_of(std::string_view part) {
    return std::string(findings_root) + "/" + std::string(part);
}

}  // namespace

std::chrono::milliseconds pause_after(std::size_t bytes, std::size_t hosts) {
    constexpr std::size_t bytes_per_ms = bulletin_bytes_max;  // to all hosts together
    const std::chrono::milliseconds sending(bytes * hosts / bytes_per_ms);
    return std::clamp<std::chrono::milliseconds>(sending, write_every, 10 * write_every);
}

struct BulletinStore::State : std::enable_shared_from_this<State> {
    // A bulletin that this agent writes.
    struct Draft {
        Draft(State& state, const std::string& part)
            : writing(state.client.io(),
                      "bulletin",
                      {.pace = write_every},
                      [&state, part](const auto&) { return state.write(part); }) {}
        std::string content;
        std::int64_t fence = 0;
        coord::Loop writing;
    };

    State(coord::Client& of_agent, std::string name)
        : client(of_agent),
          node(std::move(name)),
          cache(client,
                std::string(findings_root),
                1,
                {.put = [this](const auto& znode) { read(znode); },
                 .removed = [this](auto path, auto) { forget(path); },
                 .settled = [this](auto zxid) { publish(zxid); }}) {}

    void read(const coord::CachedZnode& znode);
    void forget(std::string_view path);
    void publish(coord::Zxid zxid);
    template <class Bulletin>
    void put(std::string_view part, Bulletin bulletin);
    coord::Task<void> write(std::string part);

    coord::Client& client;
    std::string node;
    std::vector<std::function<void(const std::shared_ptr<const Bulletins>&)>> subscribers;
    Bulletins known;
    bool is_changed = true;
    std::optional<coord::Zxid> fence;  // while this agent is the master
    std::map<std::string, Draft, std::less<>> drafts;
    coord::MetricSet metrics;
    coord::SkippedZnodes malformed{
        "agent.overview",
        metrics,
        "roster_bulletins_malformed_total",
        "Announcements of the master (bulletins) that this agent could not read."};
    coord::Counter failed{
        metrics,
        "roster_bulletins_failed_total",
        "Announcements (bulletins) that this agent could not write as the master."};
    coord::TreeCache cache;
};

void BulletinStore::State::read(const coord::CachedZnode& znode) {
    const auto error = take(coord::node_name(znode.path), znode.data, known);
    if (error.empty())
        malformed.forget(znode.path);
    else
        malformed.add(znode.path, error);
    is_changed = true;
}

void BulletinStore::State::forget(std::string_view path) {
    malformed.forget(path);
    drop(coord::node_name(path), known);
    is_changed = true;
}

void BulletinStore::State::publish(coord::Zxid zxid) {
    if (!std::exchange(is_changed, false)) return;
    known.changed_at = static_cast<std::int64_t>(zxid);
    const auto publication = std::make_shared<const Bulletins>(known);
    for (const auto& subscriber : subscribers) subscriber(publication);
}

template <class Bulletin>
void BulletinStore::State::put(std::string_view part, Bulletin bulletin) {
    if (!fence) return;
    bulletin.fence = static_cast<std::int64_t>(*fence);
    bulletin.by = node;
    const std::string name(part);
    auto& draft = drafts.try_emplace(name, *this, name).first->second;
    draft.fence = bulletin.fence;
    draft.content = encode(std::move(bulletin));
    draft.writing.start();
}

coord::Task<void> BulletinStore::State::write(std::string part) {
    const auto self = shared_from_this();
    auto& draft = drafts.at(part);
    const auto content = draft.content;  // put() may replace the draft meanwhile.
    const auto own = draft.fence;
    bool is_older = false;
    const auto edit = [&](std::optional<std::string>& there, const coord::Stat& stat) {
        is_older = there && !may_replace(*there, static_cast<std::int64_t>(stat.mzxid), own);
        if (!is_older) there = content;
    };
    const auto error = co_await coord::update_znode(client, path_of(part), edit);
    auto& log = coord::logger("agent.overview");
    if (is_older)
        co_return log.warn("master's announcement not written: there is a newer master part={}",
                           part);
    // The choice of servers, `close_hung` and alerts depend on the other bulletins.
    if (!error && part == hosts_part)
        draft.writing.rest(pause_after(content.size(), known.hosts.known));
    if (!error) co_return;
    failed.add();
    log.warn("master's announcement not written part={} error={}", part, error.message());
    draft.writing.wake();
}

BulletinStore::BulletinStore(coord::Client& client, std::string node)
    : state_(std::make_shared<State>(client, std::move(node))) {}
BulletinStore::~BulletinStore() { stop(); }

void BulletinStore::subscribe(
    std::function<void(const std::shared_ptr<const Bulletins>&)> subscriber) {
    state_->subscribers.push_back(std::move(subscriber));
}
void BulletinStore::start() { state_->cache.start(); }
void BulletinStore::stop() {
    end();
    state_->cache.stop();
}

void BulletinStore::begin(coord::Zxid fence) { state_->fence = fence; }
void BulletinStore::end() {
    state_->fence.reset();
    for (auto& [part, draft] : state_->drafts) draft.writing.stop();
}

void BulletinStore::put(CoreBulletin bulletin) { state_->put(core_part, std::move(bulletin)); }
void BulletinStore::put(HostsBulletin bulletin) { state_->put(hosts_part, std::move(bulletin)); }
void BulletinStore::put(IllBulletin bulletin) { state_->put(ill_part, std::move(bulletin)); }
void BulletinStore::put(AlertsBulletin bulletin) { state_->put(alerts_part, std::move(bulletin)); }

const Bulletins& BulletinStore::now() const { return state_->known; }
std::vector<coord::Metric> BulletinStore::metrics() const { return state_->metrics.read(); }

}  // namespace agent::bulletins
