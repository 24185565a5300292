// Tested by: tests/system/bridge_test.py
#include "modules/consul_move/bridge/bridge.hpp"

#include "agent/base/model/bridged_node.hpp"
#include "agent/base/model/imported_node.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/net/api_error.hpp"
#include "agent/base/net/http_client.hpp"
#include "agent/base/net/url.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/catalog/saved_catalog.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/sources/api_calls.hpp"
#include "agent/discovery/sources/external_source.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/async.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/loop.hpp"
#include "coord/base/tick.hpp"
#include "coord/client/client.hpp"
#include "modules/consul_move/bridge/consul_access.hpp"
#include "modules/consul_move/bridge/consul_watch.hpp"
#include "modules/consul_move/bridge/entries.hpp"
#include "modules/consul_move/bridge/plan.hpp"
#include "modules/consul_move/bridge/scopes.hpp"
#include "modules/consul_move/bridge/settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace agent::bridge {
namespace {

// No watch reports a token that has lost rights, or the output of a check that passes.
constexpr std::chrono::seconds read_all_every{30};
constexpr std::size_t single_nodes_max = 16;  // If more have changed, it reads all.
constexpr std::chrono::seconds read_patience{30};
constexpr std::chrono::seconds access_lasts{5};
constexpr std::chrono::seconds write_again_after{1};
// A removal fails if it is repeated before Consul has reported the first.
constexpr std::chrono::seconds refusal_counts_after{3};
// ExternalSource resigns after it has been outdated for two seconds.
constexpr std::chrono::milliseconds making_way_lasts{2500};
constexpr std::chrono::seconds make_way_again_after{30};
constexpr std::size_t consul_writers_max = 8;
constexpr std::size_t refused_writes_max = 16;  // Then the others wait, too.

std::string explain_read(const sources::ApiReply& reply) {
    if (net::read_api_error(reply.http.body) == net::ApiError::not_served)
        return "it is a Roster agent, but consul.url must point to a Consul agent";
    // Without a leader, Consul holds a query back.
    return reply.outcome.why() + (reply.is_silent ? ", or has no leader" : "");
}

// Whether no other agent uses this core, and its bridge has never written to Consul.
bool is_new_host(const catalog::Catalog& catalog) {
    const auto own = catalog.find_node(sources::bridge_node);
    if (own && sources::find_label(own->record.meta, source_scope_key) != scope_from_consul)
        return false;
    catalog::SavedCatalog known;
    catalog.save(known);
    const auto has_agent = [](const auto& node) { return !node->record.external; };
    return std::ranges::count_if(known.nodes, has_agent) <= 1;
}

}  // namespace

Bridge::Bridge(coord::Client& client,
               coord::Executor& disk,
               registry::Registrar& registrar,
               const catalog::Catalog& catalog,
               Settings config)
    : io_(client.io()),
      disk_(disk),
      catalog_(catalog),
      config_(std::move(config)),
      datacenter_(registrar.node().datacenter),
      plan_(datacenter_, config_.only_reads),
      node_(client,
            registrar,
            catalog,
            {sources::bridge_node,
             consul_source,
             config_.only_reads ? scope_from_consul : scope_both_ways}),
      read_overdue_(io_),
      reading_(io_,
               "bridge",
               {.every = query_lasts,
                .retry = {std::chrono::milliseconds(100), std::chrono::seconds(2)}},
               [this](const coord::Loop::Run& run) { return follow(run); }),
      scoping_(io_, "bridge", {.every = read_all_every}, [this](const coord::Loop::Run& run) {
          return read_scopes(run);
      }) {}

void Bridge::start() {
    // Without an index it reads anew already, and a slow Consul must have time to answer.
    node_.start([this] {
        if (index_ != 0) read_again();
    });
    passing_.start_asleep();
    reading_.start();
    scoping_.start();
    for (auto* watch : {&services_, &nodes_, &checks_}) watch->start();
}

void Bridge::stop() {
    for (auto* watch : {&services_, &nodes_, &checks_}) watch->stop();
    reading_.stop();
    scoping_.stop();
    passing_.stop();
    node_.stop();
    read_overdue_.cancel();
    read_again();
}

// ---- reading

void Bridge::read_again() {
    index_ = 0;
    ++reads_;
    if (cancel_read_) cancel_read_();
    reading_.wake();
}

void Bridge::lose_consul() {
    index_ = 0;
    access_until_ = {};
    node_.set_outdated(true);
}

// If a watch fails, the list of all nodes shows whether the bridge can go on.
void Bridge::take_news(const ConsulWatch& from, ConsulNews news) {
    if (news.reply.is_silent) {
        fault_ = explain_read(news.reply);
        lose_consul();
    }
    if (news.index == 0)
        all_due_ = {};
    else if (&from == &checks_)
        failing_ = std::move(news.reply.http);
    else
        announced_ = std::max(announced_, news.index);
    reading_.wake();
}

// No timeout ends the wait for the disk's thread.
void Bridge::expect_read() {
    read_overdue_.expires_after(read_patience);
    read_overdue_.async_wait([this](const auto& cancelled) {
        if (cancelled) return;
        fault_ = "no read has finished for 30s, so Consul or this host's disk is too slow";
        index_ = 0;
        node_.set_outdated(true);
    });
}

coord::Task<void> Bridge::follow(coord::Loop::Run run) {
    const auto began = Clock::now();
    const auto reads = reads_;
    expect_read();
    const auto outcome = co_await read();
    if (run.has_ended()) co_return;
    read_overdue_.cancel();
    if (reads != reads_) {
        index_ = 0;  // This reply is not passed on.
    } else if (!outcome.failed()) {
        has_failed_ = false;
        fault_.clear();
        pass_on();
    } else {
        // A connection may break once.
        if (std::exchange(has_failed_, true) || Clock::now() - began >= query_patience)
            fault_ = outcome.why();
        lose_consul();
        reading_.retry();
    }
}

coord::Task<coord::Fallible> Bridge::read() {
    if (Clock::now() >= access_until_) {
        const auto read_files = [this] { return read_consul_access(config_); };
        auto access = co_await coord::on_disk(disk_, read_files);
        if (!access.value) co_return coord::failure(access.error);
        access_ = std::move(*access.value);
        access_until_ = Clock::now() + access_lasts;
    }
    auto failing = std::exchange(failing_, std::nullopt);
    const auto announced = std::exchange(announced_, 0);
    bool is_enough = index_ != 0 && announced <= index_ && Clock::now() < all_due_;
    if (is_enough && failing) is_enough = co_await read_changed_nodes(std::move(*failing));
    if (is_enough) co_return coord::Fallible();
    co_return co_await read_all_nodes();
}

coord::Task<sources::ApiReply> Bridge::get(std::string path) {
    auto request = access_;
    request.url += path;
    request.timeout = std::chrono::minutes(1);
    request.silence_max = query_patience;
    request.take_cancel = [this](auto cancel) { cancel_read_ = std::move(cancel); };
    co_return co_await sources::call_api(io_, std::move(request));
}

coord::Task<void> Bridge::read_scopes(coord::Loop::Run run) {
    if (index_ == 0) co_return scoping_.retry();
    for (const std::string kind : scope_kinds) {
        auto request = access_;
        request.url += "/v1/" + kind;
        const auto reply = co_await sources::call_api(io_, std::move(request));
        if (run.has_ended()) co_return;
        if (auto found = describe_scopes(kind, reply.http.status, reply.http.body))
            scopes_[kind] = std::move(*found);
    }
}

// Returns false if all nodes must be read. The list of checks alone would not do: a failing check
// also leaves it when its instance is deregistered.
coord::Task<bool> Bridge::read_changed_nodes(net::HttpReply failing) {
    const auto compare = [&] { return list_changed_nodes(failing, plan_.consul()); };
    const auto names = co_await coord::on_disk(disk_, compare);
    if (!names || names->size() > single_nodes_max) co_return false;
    for (const auto& name : *names) {
        const auto path = consul_node_path + coord::percent_encode(name);
        const auto reply = co_await get(path);
        if (reply.outcome.failed()) co_return false;
        const auto before = plan_.consul().at(fold_case(name));
        const auto parse = [&] { return read_consul_node(reply.http, datacenter_, *before); };
        auto node = co_await coord::on_disk(disk_, parse);
        if (!node) co_return false;
        plan_.take_consul_node(name, std::move(node));
    }
    co_return true;
}

// Each reply is whole, so an index that has gone back, as after a restore, is as good as any.
coord::Task<coord::Fallible> Bridge::read_all_nodes() {
    const auto reads = reads_;
    all_due_ = coord::next_tick(read_all_every, Clock::now());
    const auto reply = co_await get(consul_nodes_path);
    if (reply.outcome.failed()) co_return coord::failure(explain_read(reply));
    const auto began = Clock::now();
    const auto parse = [&] { return read_consul_nodes(reply.http, datacenter_, plan_.consul()); };
    const auto catalog = co_await coord::on_disk(disk_, parse);
    if (!catalog.value) co_return coord::failure(catalog.error);
    if (reads != reads_) co_return coord::Fallible();
    index_ = catalog.value->index;
    plan_.take_consul(catalog.value->nodes);
    // A large catalog that changes all the time must leave both sides time for other work.
    reading_.rest(Clock::now() - began + std::chrono::milliseconds(10));
    co_return coord::Fallible();
}

void Bridge::publish(const catalog::Publication& publication) {
    node_.publish(publication);
    for (const auto& [before, after] : publication.services)
        changed_.insert(after ? after->name : before->name);
    for (const auto& node : publication.nodes) changed_nodes_.insert(node.either().record.name);
    // Before that, the catalog may be the one that was saved at the last stop.
    if (publication.synced && publication.connected) knows_roster_ = true;
    passing_.wake();  // A subscriber of the catalog must not write.
}

// ---- writing

// A host often gets its cluster's settings before it joins. It must not remove that cluster's copies.
bool Bridge::may_begin() {
    if (owns_copies_ || config_.only_reads) return true;
    unknown_copy_ = is_new_host(catalog_) ? plan_.find_unknown_copy() : "";
    owns_copies_ = unknown_copy_.empty();
    return owns_copies_;
}

void Bridge::pass_on() {
    for (const auto& name : std::exchange(changed_, {}))
        plan_.take_roster(name, list_entries(catalog_.find_service(name).get()));
    for (const auto& name : std::exchange(changed_nodes_, {}))
        plan_.take_roster_node(name, to_host(catalog_.find_node(name).get()));
    if (!knows_roster_ || index_ == 0 || !may_begin()) return;
    if (Clock::now() < made_way_ + making_way_lasts) return passing_.wake_after(write_again_after);
    const auto changes = plan_.take_changes();
    node_.take_nodes(changes.nodes);
    node_.take(changes.instances, true);
    const auto url = net::parse_url(config_.url).value_or(net::Url());
    node_.set_current(url.host);
    is_due_ = writers_ > 0;
    if (!is_due_) begin_writes();
}

void Bridge::begin_writes() {
    auto known = std::exchange(refusals_, {});
    if (!node_.may_write()) return;
    auto writes = plan_.list_writes();
    for (const auto& write : writes) refusals_.insert(known.extract(write.about));
    // Writes that were refused take turns, after all others.
    std::ranges::stable_sort(writes, {}, [this](const ConsulWrite& write) {
        const auto found = refusals_.find(write.about);
        return found == refusals_.end() ? Clock::time_point() : found->second.last;
    });
    waiting_.assign(std::make_move_iterator(writes.begin()), std::make_move_iterator(writes.end()));
    refused_ = 0;
    writers_ = std::min(waiting_.size(), consul_writers_max);
    for (auto left = writers_; left > 0; --left) coord::spawn(io_, "bridge", write_waiting());
}

// Another agent may have a better token. If there is none, this one is elected again.
void Bridge::make_way() {
    if (!node_.may_write() || Clock::now() < made_way_ + make_way_again_after) return;
    made_way_ = Clock::now();
    node_.set_outdated(true);
}

coord::Task<void> Bridge::write_waiting() {
    while (!waiting_.empty() && node_.may_write() && refused_ < refused_writes_max) {
        const auto write = std::move(waiting_.front());
        waiting_.pop_front();
        auto request = access_;
        request.method = "PUT";
        request.url += write.path;
        request.body = write.body;
        const auto reply = co_await sources::call_api(io_, std::move(request));
        if (!reply.outcome.failed()) {
            refusals_.erase(write.about);
            continue;
        }
        ++refused_;
        const auto now = Clock::now();
        auto& refusal = refusals_.try_emplace(write.about, Refusal{now}).first->second;
        refusal = {refusal.first, now, reply.outcome.why()};
        if (reply.http.status == 403) make_way();
    }
    if (--writers_ > 0) co_return;
    waiting_.clear();
    if (is_due_)
        passing_.wake();
    else if (refused_ > 0)
        passing_.wake_after(write_again_after);
}

Problems Bridge::problems() const {
    auto all = node_.problems();
    const auto server = net::parse_url(config_.url).value_or(net::Url()).authority();
    if (!fault_.empty()) {
        all.push_back(
            {.name = "consul_away",
             .text = fmt::format("it cannot bridge to Consul at {}: {}. Unless another agent can, "
                                 "the copied instances on both sides are no longer updated",
                                 server,
                                 fault_),
             .next_here = "runuser -u roster -- roster validate"});
    }
    if (!unknown_copy_.empty())
        all.push_back(
            {.name = "consul_left_out",
             .text = "the bridge does not copy anything, because this host is alone, and "
                     "another bridge has written the node " +
                     unknown_copy_ +
                     " in Consul. Join that bridge's cluster. If that cluster no longer exists, "
                     "deregister its nodes in Consul",
             .next_here = "roster join --help"});
    const bool makes_way = Clock::now() < made_way_ + making_way_lasts + 2 * write_again_after;
    if (!node_.may_write() && !makes_way) return all;
    const auto lasting = std::ranges::find_if(refusals_, [now = Clock::now()](const auto& one) {
        return now - one.second.first >= refusal_counts_after;
    });
    if (lasting != refusals_.end())
        all.push_back({.name = "consul_refused",
                       .text = fmt::format("Roster's instances in Consul are no longer updated, "
                                           "because Consul does not accept {}: {}",
                                           lasting->first,
                                           lasting->second.text)});
    for (const auto& [kind, text] : scopes_)
        if (!text.empty()) all.push_back({.name = "consul_left_out", .text = text, .about = kind});
    Problems left_out;
    for (const auto& [instance, why] : plan_.list_faults())
        left_out.push_back({.name = "consul_left_out",
                            .text = fmt::format("the bridge does not copy {}: {}", instance, why),
                            .about = instance});
    sources::add_first_problems(all, std::move(left_out), "instances");
    return all;
}

}  // namespace agent::bridge
