#include "agent/discovery/catalog/catalog.hpp"

#include "agent/discovery/catalog/catalog_tree.hpp"
#include "agent/discovery/catalog/chosen_part.hpp"
#include "agent/discovery/catalog/guard_probes.hpp"
#include "agent/discovery/catalog/site_caches.hpp"
#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"
#include "coord/base/owner.hpp"
#include "coord/recipe/container.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <array>
#include <cassert>
#include <malloc.h>
#include <random>
#include <set>
#include <utility>

namespace agent::catalog {

namespace {

using std::chrono_literals::operator""ms;

constexpr auto lasting_within = 500ms;
constexpr auto half_patience = 1000ms;

}  // namespace

struct Catalog::State : std::enable_shared_from_this<State> {
    using Clock = std::chrono::steady_clock;
    using Following = coord::Following;

    State(coord::Client& of_agent, const CatalogOptions& options)
        : client(of_agent),
          io(client.io()),
          prober(options.prober),
          tree(options),
          services(client,
                   std::string(services_root),
                   2,
                   {.put =
                        [this](const auto& znode) {
                            note_withheld(znode.path, znode.is_withheld);
                            tree.put_below_services(znode);
                        },
                    .removed =
                        [this](auto path, auto zxid) {
                            note_withheld(path, false);
                            tree.removed_below_services(path, zxid);
                            removed_at = std::max(removed_at, zxid);
                        },
                    .settled = [this](auto zxid) { settled(services_at = zxid); },
                    .listed = [this](auto children) { take_names(std::move(children)); },
                    .named = [this](auto child, bool exists) { chosen->named(child, exists); },
                    .has_read = [this](auto child) { chosen->service_read(child); },
                    .has_read_all = [this](auto zxid) { tree.has_read_services(zxid); }},
                   options.follows_all ? Following::everything : Following::chosen_and_names),
          nodes(client,
                std::string(nodes_root),
                1,
                {.put =
                     [this](const auto& znode) {
                         note_withheld(znode.path, znode.is_withheld);
                         tree.put_node(znode);
                     },
                 .removed =
                     [this](auto path, auto zxid) {
                         note_withheld(path, false);
                         tree.removed_node(path, zxid);
                         removed_at = std::max(removed_at, zxid);
                     },
                 .settled = [this](auto zxid) { settled(nodes_at = zxid); },
                 .has_read = [this](auto child) { chosen->node_read(child); }},
                options.follows_all ? Following::everything : Following::chosen),
          drained(client,
                  std::string(registry::drained_root),
                  1,
                  {.put = [this](const auto& znode) { tree.put_drained(znode); },
                   .removed = [this](auto path, auto zxid) { tree.removed_drained(path, zxid); },
                   .settled = [this](auto zxid) { settled(zxid); }}),
          splits(client,
                 std::string(splits_root),
                 1,
                 {.put = [this](const auto& znode) { tree.put_split(znode); },
                  .removed = [this](auto path, auto zxid) { tree.removed_split(path, zxid); },
                  .settled = [this](auto zxid) { settled(zxid); }}),
          views({fail_back_of(options.node),
                 [this](auto name) { return tree.find_service(name); },
                 [this](const auto& name) { return chosen && chosen->is_unread(name); }}),
          of_sites(client, views, options.follows_all, chosen, [this] { sites_settled(); }),
          held_back(io) {
        for (auto* loop : {&settling, &failing_back}) loop->start_asleep();
        if (!options.follows_all) choose_part(options);
        tree.subscribe([this](const auto& here) { show(views.merge(here, Clock::now())); });
    }

    void choose_part(const CatalogOptions& options) {
        const auto switch_in = [](coord::TreeCache& cache) {
            return [&cache](const std::string& child, bool is_followed) {
                return is_followed ? cache.follow(child) : cache.unfollow(child);
            };
        };
        chosen.emplace(
            tree,
            ChosenPartActions{switch_in(services),
                              switch_in(nodes),
                              [this] { settling.wake(); },
                              [this](const auto& child, bool is_followed) {
                                  of_sites.follow_remote(child, is_followed);
                              },
                              [this](auto names) { views.set_directory(std::move(names)); }},
            options.services_max);
        tree.subscribe([this](const auto& publication) { chosen->published(*publication); });
    }

    void note_withheld(std::string_view path, bool is_withheld) {
        if (is_withheld)
            withheld.emplace(path);
        else if (!withheld.empty())
            withheld.erase(std::string(path));
    }

    // A listing takes several times the memory of the directory that remains of it.
    void take_names(std::vector<std::string> children) {
        chosen->listed(std::move(children));
        boost::asio::post(io, [] { ::malloc_trim(0); });
    }
    void settled(coord::Zxid zxid) {
        if (chosen) chosen->settle();
        if (!std::ranges::all_of(caches, &coord::TreeCache::synced) || !of_sites.synced()) return;
        has_read_all = has_read_all || !chosen || chosen->is_complete();
        if (!has_read_all) return;
        told = std::max(told, zxid);
        const auto at = other_half_until();
        if (at <= Clock::now()) return publish();
        is_held_back = true;
        held_back.expires_at(at);
        held_back.async_wait([weak = weak_from_this()](const auto& cancelled) {
            const auto self = weak.lock();
            if (!cancelled && self && self->is_held_back) self->publish();
        });
    }
    // Changes of other sites are published without a step of this site's tree.
    void sites_settled() {
        if (!has_read_all) return settled(std::max(services_at, nodes_at));
        if (chosen) chosen->settle();
        of_sites.hand_over();
        show(views.take_changes(Clock::now()));
    }
    void show(const std::shared_ptr<const Publication>& publication) {
        if (publication)
            for (const auto& subscriber : subscribers_of_all_sites) subscriber(publication);
        if (const auto due = views.next_change()) failing_back.wake_at(*due);
    }
    // When a session ends, its node and its instances disappear together, but two caches report
    // them. Returns until when to wait for the other half, so that both are published together. The
    // same holds for a new instance whose node is not followed yet. The wait is limited, because sessions may end all the time. The past: nothing is missing.
    Clock::time_point other_half_until() {
        const bool is_whole = (services.idle() || services_at >= removed_at) &&
                              (nodes.idle() || nodes_at >= removed_at) &&
                              !(chosen && chosen->awaits_nodes());
        if (is_whole)
            half_until.reset();
        else if (!half_until)
            half_until = Clock::now() + half_patience;
        return half_until.value_or(Clock::time_point());
    }
    void publish() {
        is_held_back = false;
        held_back.cancel();
        coord::Zxid changed_at{};
        for (const auto* cache : caches) changed_at = std::max(changed_at, cache->changed_at());
        of_sites.hand_over();
        tree.settled(told, changed_at, idle(), Clock::now());
        show(views.take_changes(Clock::now()));
        for (auto& path : tree.take_endangered())
            coord::spawn(io, "lasting list", make_lasting(shared_from_this(), std::move(path)));
        guarding.wake();
        testing_floor.wake();
        if (const auto due = tree.next_change()) settling.wake_at(*due);
    }

    // All agents notice this at once. After random delays the first one does it, and most others
    // find it done.
    static coord::Task<void> make_lasting(std::shared_ptr<State> self, std::string path) {
        boost::asio::steady_timer turn(self->io, self->random() % lasting_within.count() * 1ms);
        co_await turn.async_wait(coord::use_tuple);
        if (self->is_stopped || !co_await coord::make_lasting(self->client, path)) co_return;
        coord::logger("agent.catalog").info("list of instances made lasting path={}", path);
    }

    // Completes once all caches have reported everything up to `zxid`.
    coord::Task<coord::Result<void>> seen(coord::Zxid zxid, std::chrono::milliseconds patience) {
        const auto deadline = Clock::now() + patience;
        zxid = std::max(zxid, removed_at);  // see other_half_until()
        coord::Result<void> reached;
        // The first step of a chosen part may only tell that a wanted service exists.
        std::vector awaited(caches.begin(), caches.end());
        if (chosen) awaited.insert(awaited.begin(), &services);
        for (auto* cache : awaited) {
            const auto left =
                std::chrono::duration_cast<std::chrono::milliseconds>(deadline - Clock::now());
            reached = co_await cache->reached(zxid, left);
            if (!reached) break;
        }
        co_return reached;
    }
    [[nodiscard]] bool idle() const { return std::ranges::all_of(caches, &coord::TreeCache::idle); }

    coord::Client& client;
    boost::asio::io_context& io;
    host::Prober* prober;
    CatalogTree tree;
    coord::Owner owner;
    coord::TreeCache services;
    coord::TreeCache nodes;
    coord::TreeCache drained;
    coord::TreeCache splits;
    const std::array<coord::TreeCache*, 4> caches{&services, &nodes, &drained, &splits};
    std::optional<ChosenPart> chosen;
    SiteViews views;
    SiteCaches of_sites;
    std::vector<CatalogSubscriber> subscribers_of_all_sites;
    std::set<std::string> withheld;  // paths
    bool has_read_all = false;       // once
    // The zxids up to which the caches have reported, and that of the newest removal.
    coord::Zxid services_at{};
    coord::Zxid nodes_at{};
    coord::Zxid removed_at{};
    std::optional<Clock::time_point> half_until;
    coord::Zxid told{};
    bool is_held_back = false;  // a publication, for its other half
    boost::asio::steady_timer held_back;
    bool is_stopped = false;
    std::minstd_rand random{std::random_device{}()};
    coord::Loop settling{io, "settle", {}, [this] { settled(told); }};
    coord::Loop failing_back{
        io, "fail back", {}, [this] { show(views.take_changes(Clock::now())); }};
    GuardProbes guarding{io,
                         prober,
                         tree.guard(),
                         [this] { settled(told); },
                         std::bind_front(&CatalogTree::is_agent_back, &tree)};
    GuardProbes testing_floor{io, prober, tree.floor_tests(), [this] { settled(told); }};
};

Catalog::Catalog(coord::Client& client, const CatalogOptions& options)
    : state_(std::make_shared<State>(client, options)) {}

Catalog::~Catalog() { stop(); }

void Catalog::subscribe(CatalogSubscriber subscriber) {
    state_->tree.subscribe(std::move(subscriber));
}

void Catalog::subscribe_to_all_sites(CatalogSubscriber subscriber) {
    state_->subscribers_of_all_sites.push_back(std::move(subscriber));
}

std::shared_ptr<const Publication> Catalog::restore(const SavedCatalog& saved) {
    if (state_->chosen) state_->chosen->restore(saved);
    return state_->views.restore(saved, state_->tree.restore(saved), State::Clock::now());
}

void Catalog::save(SavedCatalog& to) const {
    state_->tree.save(to);
    state_->views.save(to);
}

void Catalog::start() {
    assert(state_->owner.here());
    for (auto* cache : state_->caches) cache->start();
    state_->of_sites.start();
}

void Catalog::stop() {
    for (auto* cache : state_->caches) cache->stop();
    state_->of_sites.stop();
    state_->is_held_back = false;
    state_->held_back.cancel();
    state_->is_stopped = true;
    for (auto* loop : {&state_->settling, &state_->failing_back}) loop->stop();
    for (auto* probes : {&state_->guarding, &state_->testing_floor}) probes->stop();
}

void Catalog::set_connected(bool connected) {
    assert(state_->owner.here());
    if (!state_->is_stopped) state_->tree.set_connected(connected);
}

void Catalog::set_silent(HostNames hosts, coord::Zxid zxid) {
    if (state_->tree.set_silent(std::move(hosts), zxid)) state_->settling.wake();
}

void Catalog::mark_silent(SavedCatalog& excerpt) const {
    state_->tree.silent().mark(excerpt, options().clock_ms());
}

const CatalogOptions& Catalog::options() const { return state_->tree.options(); }

bool Catalog::withholds_entry_of(std::string_view node) const {
    return std::ranges::any_of(state_->withheld, [&](const std::string& path) {
        return path == node_path(node) || path.ends_with(instance_name("", node));
    });
}

ChosenPart* Catalog::chosen() const { return state_->chosen ? &*state_->chosen : nullptr; }

bool Catalog::synced() const { return state_->tree.synced(); }

CatalogIndex Catalog::index() const { return state_->tree.index(); }

std::optional<CatalogIndex> Catalog::exact_at() const {
    return state_->idle() ? state_->tree.exact_at() : std::nullopt;
}

std::shared_ptr<const ServiceView> Catalog::find_service(std::string_view name) const {
    return state_->tree.find_service(name);
}

std::vector<std::shared_ptr<const ServiceView>>
Catalog::find_spellings(std::string_view name) const {
    return state_->tree.find_spellings(name);
}

std::shared_ptr<const NodeView> Catalog::find_node(std::string_view name) const {
    return state_->tree.find_node_in_any_case(name);
}

std::vector<std::shared_ptr<const NodeView>> Catalog::list_nodes() const {
    std::vector<std::shared_ptr<const NodeView>> all;
    for (const auto& [name, node] : state_->tree.nodes()) all.push_back(node);
    return all;
}

std::optional<InstanceView> Catalog::find_instance(std::string_view node,
                                                   std::string_view id) const {
    return state_->tree.find_instance(node, id);
}

std::vector<InstanceView> Catalog::sample_instances_on(std::string_view node,
                                                       std::size_t services_max) const {
    return state_->tree.sample_instances_on(node, services_max);
}

coord::Task<coord::Result<void>> Catalog::reached(coord::Zxid zxid,
                                                  std::chrono::milliseconds patience) {
    const auto state = state_;
    const auto seen = co_await state->seen(zxid, patience);
    if (seen && state->is_held_back) state->publish();
    co_return seen;
}

coord::Task<coord::Result<void>> Catalog::reached_with_sites(coord::Zxid zxid,
                                                             std::chrono::milliseconds patience) {
    const auto state = state_;
    const auto begun = State::Clock::now();
    const auto seen = co_await state->of_sites.reached(zxid, patience);
    if (!seen) co_return seen;
    const auto spent = State::Clock::now() - begun;
    co_return co_await reached(
        zxid, patience - std::chrono::duration_cast<std::chrono::milliseconds>(spent));
}

std::shared_ptr<const ServiceView> Catalog::find_whole(std::string_view name) const {
    const auto whole = state_->views.find_whole(name);
    return whole ? whole : find_service(name);
}

std::shared_ptr<const sites::Sites> Catalog::sites() const { return state_->views.sites(); }

const RemoteTree& Catalog::remote() const { return state_->views.remote(); }

std::vector<coord::Metric> Catalog::metrics() const {
    auto metrics = state_->tree.metrics();
    append(metrics, remote().metrics());
    append(metrics, state_->of_sites.metrics());
    return metrics;
}

}  // namespace agent::catalog
