// Tested by: tests/system/named_servers_test.py
#include "agent/cluster/authority/auto_join.hpp"

#include "agent/base/net/connect.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/cluster/authority/cluster_config.hpp"
#include "agent/cluster/authority/cluster_door.hpp"
#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/authority/first_server.hpp"
#include "agent/cluster/authority/former_core.hpp"
#include "agent/cluster/authority/founders.hpp"
#include "agent/cluster/authority/founding.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "agent/cluster/authority/joining.hpp"
#include "agent/cluster/authority/shared_secret.hpp"
#include "agent/cluster/authority/this_host.hpp"
#include "coord/base/async.hpp"
#include "coord/base/backoff.hpp"
#include "coord/base/file.hpp"
#include "coord/base/parsed.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace agent::authority {
namespace {

constexpr const char* pledge_file = "founding";

ClusterAnswer defer(std::string why) { return {.refusal = std::move(why), .waits = true}; }

}  // namespace

AutoJoin::AutoJoin(const ThisHost& host, Joining& joining, bool is_member)
    : host_(host), joining_(joining), is_member_(is_member), pause_(host.io) {}

void AutoJoin::start() { coord::spawn(host_.io, "join at start", run()); }

void AutoJoin::stop() {
    is_stopped_ = true;
    pause_.cancel();
    if (first_) first_->stop();
}

coord::Task<void> AutoJoin::run() {
    using std::chrono::milliseconds;
    using std::chrono::seconds;
    coord::Backoff waiting(milliseconds(100), seconds(1));
    coord::Backoff refused(seconds(1), seconds(10));  // Servers allow ten failures a minute.
    // Hosts that start together find each other within this time.
    const auto patient_until = std::chrono::steady_clock::now() + seconds(3);
    while (!is_stopped_) {
        const auto answer = co_await refuse_if_thrown(attempt());
        if (answer.refusal.empty() || is_stopped_) break;
        waits_for_ = "this host has not joined its cluster: " + answer.refusal;
        const bool is_told = !answer.waits || std::chrono::steady_clock::now() >= patient_until;
        if (is_told && !is_member_) outside_.raise(waits_for_);
        // A fleet may give the same files to all hosts, and list only some of them.
        if (is_told && is_member_ && (!answer.is_unknown || host_.cluster.token_file.empty()))
            no_server_.raise("it has the servers' secret, but is not a server: " + answer.refusal);
        pause_.expires_after(answer.waits && !is_member_ ? waiting.next() : refused.next());
        co_await pause_.async_wait(coord::use_tuple);
    }
    outside_.clear();
    no_server_.clear();
}

coord::Task<ClusterAnswer> AutoJoin::attempt() {
    const auto& cluster = host_.cluster;
    if (!cluster.joins_at_start())
        co_return defer("set cluster.secret_file (ROSTER_CLUSTER_SECRET_FILE) on a server, or "
                        "cluster.token_file (ROSTER_CLUSTER_TOKEN_FILE), or use 'roster join'");
    if (host_.has_core && !is_member_) co_return co_await give_up_core();
    std::string unresolved;
    if (!cluster.secret_file.empty()) {
        auto place = co_await find_place();
        if (!place.entry.empty()) co_return co_await join_or_found(std::move(place));
        unresolved = place.unresolved;
    }
    if (!cluster.token_file.empty() && !is_member_) co_return co_await use_tokens();
    auto answer = defer(fmt::format("no entry of cluster.servers ({}) is this host's name, {}, or "
                                    "resolves to one of its addresses",
                                    fmt::join(cluster.servers, ", "),
                                    host_.node));
    if (!unresolved.empty()) answer.refusal += ": " + unresolved;
    answer.is_unknown = true;
    co_return answer;
}

// The next start examines the core again, and only then sets it aside.
coord::Task<ClusterAnswer> AutoJoin::give_up_core() {
    const auto loss = co_await find_loss(host_.client, host_.data_dir);
    if (!loss.empty())
        co_return refuse(loss +
                         ". If there is no cluster yet, 'roster invite' here creates one with this "
                         "data. To discard the data, stop the agent and delete " +
                         (host_.data_dir / "coord").string());
    host_.restart("it joins the cluster of its configuration");
    co_return ClusterAnswer{.restarts = true};
}

// Returns the answer to the newest token, unless an older one works.
coord::Task<ClusterAnswer> AutoJoin::use_tokens() {
    const auto tokens = read_tokens(host_.cluster.token_file);
    if (!tokens.value) co_return defer(tokens.error);
    std::optional<ClusterAnswer> first;
    for (const auto& token : *tokens.value) {
        const auto answer = co_await joining_.join_from_file(token);
        if (answer.refusal.empty()) co_return answer;
        if (!first) first = answer;
        first->waits = first->waits && answer.waits;
    }
    co_return first.value_or(ClusterAnswer());
}

coord::Task<AutoJoin::Place> AutoJoin::find_place() {
    const auto& cluster = host_.cluster;
    const auto addresses = host_.network.list_addresses();
    const auto is_own = [&](const auto& one) {
        return net::find_address(addresses, one) != nullptr || net::is_loopback_host(one);
    };
    Place place{own_entry(host_.network, cluster, host_.node)};
    for (const auto& server : cluster.servers) {
        const bool is_needed = cluster.voters > 0 || place.entry.empty() ||
                               (server == place.entry && server == cluster.servers.front());
        coord::Parsed<std::vector<std::string>> found;
        if (is_needed) found = co_await net::resolve_host(host_.io, server);
        auto others = found.value.value_or(std::vector<std::string>());
        const auto own = std::ranges::find_if(
            others, [&](const auto& one) { return net::find_address(addresses, one) != nullptr; });
        if (own != others.end() && place.entry.empty()) {
            place.entry = server;
            place.address = *own;
        }
        const bool has_own = std::erase_if(others, is_own) > 0;
        if (server == place.entry && has_own) place.others = others;
        if (server != place.entry && !found.error.empty()) place.unresolved = found.error;
        if (cluster.voters == 0 || (server == place.entry && !has_own))
            others.assign(server == place.entry ? 0 : 1, server);
        for (const auto& other : others)
            place.servers.push_back(net::format(net::HostPort{other, client_tls_port}));
    }
    co_return place;
}

// Returns why it cannot.
std::string AutoJoin::open_port() {
    if (!first_) first_ = std::make_shared<FirstServer>(host_.io, host_.cluster, host_.clock_ms());
    if (self_.id.empty() && host_.cluster.voters > 0) {
        self_.id = joining_.id();
        std::ifstream in(host_.data_dir / pledge_file);
        std::string owner;  // The file may have come with an image.
        if (std::getline(in, owner) && owner == self_.id) std::getline(in, self_.pledge);
        first_->show(self_);
    }
    return first_->listen(host_.network, client_tls_port);
}

coord::Task<ClusterAnswer> AutoJoin::join_or_found(Place place) {
    const auto& cluster = host_.cluster;
    auto secret = read_secret(cluster.secret_file);
    if (!secret.value) co_return defer(std::move(secret.error));
    const bool may_found =
        !is_member_ && (cluster.voters > 0 || place.entry == cluster.servers.front());
    if (auto why = may_found ? open_port() : ""; !why.empty()) co_return refuse(std::move(why));
    // A name that only resolves to this host may get more addresses later.
    const bool goes_by_address = cluster.voters > 0 && !place.address.empty();
    const auto own = goes_by_address ? std::string() : place.entry;
    Joining::Refusals refusals;
    auto answer = co_await joining_.join_by_secret(*secret.value, own, place.servers, refusals);
    if (!may_found || !answer.waits || is_stopped_) co_return answer;
    if (cluster.voters > 0) {
        if (!place.unresolved.empty()) co_return defer(place.unresolved);
        co_return found_with(refusals, goes_by_address ? place.address : own);
    }
    if (!place.others.empty())
        co_return defer(fmt::format("{} also leads to other machines ({}): set cluster.voters on "
                                    "all servers, so that they found one cluster together",
                                    own,
                                    fmt::join(place.others, ", ")));
    if (auto missing = first_->waits_for(); !missing.empty()) co_return defer(std::move(missing));
    first_->stop();
    co_return Founding(host_, {}).found(own);
}

ClusterAnswer AutoJoin::found_with(const Joining::Refusals& refusals, const std::string& address) {
    std::vector<EmptyServer> others;
    for (const auto& [server, answer] : refusals) {
        if (answer.founder_id.empty())
            return defer("no server admits it, and a new cluster needs all listed machines, each "
                         "without data: " +
                         answer.refusal);
        others.push_back({answer.founder_id, answer.pledge, server});
    }
    const auto file = host_.data_dir / pledge_file;
    const auto step = decide_founding(self_, others, host_.cluster.voters, make_secret());
    if (step.pledge != self_.pledge) {
        coord::replace_file(file, self_.id + "\n" + step.pledge + "\n");
        self_.pledge = step.pledge;
        first_->show(self_);
    }
    if (step.is_stuck)
        return defer(step.waits_for +
                     ". If that server will not come back, stop the agent and "
                     "delete " +
                     file.string());
    if (!step.waits_for.empty()) return defer(step.waits_for);
    first_->stop();
    return Founding(host_, {}).found(address);
}

}  // namespace agent::authority
