// Tested by: tests/system/split_test.py
#include "http/roster/splits.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/discovery/catalog/split_store.hpp"
#include "agent/discovery/failover/site_store.hpp"
#include "agent/discovery/following/server_requests.hpp"
#include "agent/discovery/registry/drained.hpp"
#include "agent/discovery/sinks/desired_set.hpp"
#include "agent/discovery/verdict/split_state.hpp"
#include "coord/base/encoding.hpp"
#include "http/consul/deed.hpp"
#include "http/roster/drain.hpp"
#include "http/roster/hosts.hpp"
#include "http/roster/sinks.hpp"
#include "http/roster/to_server.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"
#include "http/server/read.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <utility>

namespace http {
namespace {

using agent::catalog::Split;
using agent::verdict::SplitState;

// A service's split, with the instances that its state points to. Either may be missing.
struct SplitLook {
    SplitLook(const Api& api, std::string name)
        : service(std::move(name)), view(api.catalog.find_service(service)) {
        const auto* found = find_split(api.catalog.splits(), service);
        if (found == nullptr) return;
        split = *found;
        state = find_split_state(*found, instances(), api.options.dns_question);
    }
    [[nodiscard]] const agent::catalog::Instances& instances() const {
        return instances_of(view.get());
    }

    std::string service;
    std::shared_ptr<const agent::catalog::ServiceView> view;
    std::optional<Split> split;
    SplitState state;
};

json::object encode_split(const Split& split) {
    auto out = fields_json(split, &agent::Keys::consul, agent::Defaults::written);
    out["SinceMs"] = split.since_ms;
    return out;
}

json::object encode_split_look(const SplitLook& look) {
    auto out = encode_split(look.split.value_or(Split()));
    out["Service"] = text(look.service);
    json::array groups;
    for (const auto& group : look.state.groups)
        groups.push_back({{"Tag", text(group.share.tag)},
                          {"Percent", group.share.percent},
                          {"RealPercent", std::lround(group.real_percent)},
                          {"Instances", group.instances},
                          {"Healthy", group.healthy}});
    out["Groups"] = std::move(groups);
    return out;
}

// Adds the likely mistakes in the split.
void warn_of_groups(const SplitLook& look, json::array& warnings) {
    const auto warn = [&](const std::string& warning) { warnings.emplace_back(text(warning)); };
    if (!look.split) return;
    if (look.instances().empty()) return warn("no instance is registered under this name");
    for (const auto& [share, instances, healthy, real_percent, is_last_resort] :
         look.state.groups) {
        if (healthy > 0 || (share.percent == 0 && (instances > 0 || share.tag.empty()))) continue;
        const auto* verb = look.state.with_two_tags.empty() ? "has the tag " : "is in the group ";
        const auto which = share.tag.empty() ? "is without these tags" : verb + share.tag;
        const auto result =
            share.percent == 0 ? ""
                               : fmt::format(", so its {} % go to the other groups", share.percent);
        warn(fmt::format("no {}instance {}{}", instances == 0 ? "" : "healthy ", which, result));
    }
    const auto& doubtful = look.state.with_two_tags;
    if (doubtful.empty()) return;
    const auto& first = *doubtful.front();
    warn(
        fmt::format("{}{} has several of these tags, and is in the group with the least share: {}",
                    first.record.id(),
                    doubtful.size() == 1 ? "" : fmt::format(", like {} more,", doubtful.size() - 1),
                    find_group(*look.split, first).tag));
}

// A tag may come before its instances. But it may also be mistyped, so the split must be harmless if
// they never come. Returns the refusal; empty if there is none.
std::string find_mistyped_tag(const Split& split, const SplitLook& former) {
    using agent::catalog::Share;
    const auto& instances = former.instances();
    if (former.split && former.split->shares == split.shares) return {};
    const Share* unknown = nullptr;
    for (const auto& share : split.shares) {
        const auto has_it = [&](const auto& one) { return has_tag(one, share.tag); };
        if (std::ranges::none_of(instances, has_it) &&
            (unknown == nullptr || share.percent > unknown->percent))
            unknown = &share;
    }
    if (unknown == nullptr) return {};
    const auto refusal = "No instance has the tag " + unknown->tag + ". If it is spelled right, ";
    const auto& groups = former.state.groups;
    const auto has_instances = [](const auto& group) { return group.instances > 0; };
    for (const auto& group : groups) {
        const auto& tag = group.share.tag;
        if (has_instances(group) && !tag.empty() &&
            std::ranges::count(split.shares, tag, &Share::tag) == 0 &&
            std::ranges::count_if(groups, has_instances) > 1)
            return fmt::format(
                "{}also give {} a share: it has {} % now", refusal, tag, group.share.percent);
    }
    const auto is_unnamed = [&](const auto& one) { return find_group(split, one).tag.empty(); };
    if (unknown->percent <= split.rest() || std::ranges::none_of(instances, is_unnamed)) return {};
    return refusal + "start such an instance first, because it would get more clients than the "
                     "instances whose tags the split does not name";
}

// Returns the hosts whose agents know no splits, and the linked sites that have such hosts.
std::vector<std::string> find_hosts_without_splits(const Api& api) {
    std::vector<std::string> hosts;
    for (const auto& [name, node] : api.catalog.nodes())
        if (agent::catalog::ignores_splits(node->record)) hosts.push_back(name);
    const auto* const sites = api.catalog.sites();
    if (sites == nullptr) return hosts;
    for (const auto& site : sites->all) {
        const auto& report = site.record.report;
        if (&site != sites->own() && !(report && report->follows_splits))
            hosts.push_back("hosts in site " + site.name);
    }
    return hosts;
}

// Adds the sinks that have not followed yet to `waits`, and those that never will to `warnings`.
void find_lagging_sinks(const Api& api,
                        const SplitLook& look,
                        const agent::sinks::HostReports& reports,
                        agent::sinks::Holders& waits,
                        json::array& warnings) {
    agent::sinks::DrainedInstances left_out;
    for (const auto* one : look.state.left_out)
        left_out.emplace(look.service, agent::instance_name(one->record.id(), one->record.node()));
    const auto version = split_version(look.instances());
    for (const auto& [host, sinks] : reports) {
        const auto node = api.catalog.find_node(host);
        if (node && agent::catalog::ignores_splits(node->record)) continue;
        for (const auto& named : sinks) {
            const auto& sink = named.second;
            if (!agent::sinks::follows(sink.services, look.service)) continue;
            const auto applied = sink.splits.find(agent::fold_case(look.service));
            const bool is_behind = version != (applied == sink.splits.end() ? 0 : applied->second);
            if (sink.ignores_splits != "tags" && (is_behind || holds(sink, left_out)))
                waits.add(named, host);
            if (!sink.ignores_splits.empty() && look.split)
                warnings.emplace_back(text(name_sink(named, host) +
                                           " does not follow the shares, because it has \"" +
                                           sink.ignores_splits + "\""));
        }
    }
}

// The reply has the members of a drain's, so that `roster split` can wait in the same way.
coord::Task<Response> tell_split_waits(SinkApi& api, const Request& request) {
    if (auto refusal = refuse_hosts(api, request)) co_return std::move(*refusal);
    const bool is_current = api.catalog.connected() && co_await catch_up(api, view_patience);
    std::optional<agent::sinks::HostReports> reports;
    if (is_current) reports = co_await read_sink_reports(api);
    const SplitLook look(api, request.parameter);
    agent::sinks::Holders waits{.has_balancer = !reports};
    json::array warnings;
    warn_of_groups(look, warnings);
    if (const auto old = find_hosts_without_splits(api); !old.empty() && look.split)
        warnings.emplace_back(
            text("the answers, balancers and jobs of hosts before release 0.6.0 ignore "
                 "the split: " +
                 name_some_hosts(old)));
    if (reports)
        find_lagging_sinks(api, look, *reports, waits, warnings);
    else
        waits.awaited.emplace_back("the core, which does not answer");
    const auto ttl = look.view ? api.options.longest_ttl(*look.view) : std::chrono::seconds(0);
    auto out = encode_split_look(look);
    add_holders(waits, out);
    out["Warnings"] = std::move(warnings);
    out["LastResort"] = text(look.state.describe_last_resort());
    out["CoreAway"] = !is_current;
    out["StaleHosts"] = find_stale_hooks(api, *request.principal);
    out["AskSites"] = agent::failover::has_other_sites(api.catalog.sites());
    out["TtlMs"] = (ttl + agent::registry::agents_follow_within).count();
    co_return reply(request, out);
}

std::optional<Response> refuse_split_name(const std::string& name) {
    if (name.empty() || name.size() > agent::name_bytes_max || agent::valid_utf8(name) != name ||
        coord::printable(name) != name || name.ends_with('*'))
        return plain(400, "A split is for one service: its name must be printable, without a star");
    if (agent::fold_case(name) == agent::servers_service)
        return plain(400, "This name stands for the servers of the core: see 'roster servers'");
    return std::nullopt;
}

// On the agent thread. The reply has the split that the service had before.
coord::Task<Response> store_split(SiteApi& api, std::optional<Split> split, PreparedNote note) {
    const auto before =
        co_await write_split(api.parts.client, note.deed.service, std::move(split), note.make());
    if (!before && before.error() == coord::Errc::no_auth)
        co_return plain(403, "Only a server of the core may write this: run it on one");
    if (!before)
        co_return plain(503, "The core did not confirm the change: " + before.error().message());
    const auto& former = before.value();
    Response response;
    response.content_type = "application/json";
    response.body =
        json::serialize(json::object{{"Former", former ? encode_split(*former) : json::value()}});
    co_return response;
}

// A server trusts a host that passes a request on without a token: that host has checked its caller.
coord::Task<std::optional<Response>> refuse_splitter(Api& api, const Request& request) {
    using agent::rights::Access;
    using agent::rights::Resource;
    const auto who = co_await api.gate.complete(request.principal);
    if (who->caller.host.empty() || !who->token.empty()) {
        if (auto refused =
                api.gate.refuse(*who, Resource::service, request.parameter, Access::write))
            co_return plain(403, std::move(refused->message));
    }
    co_return refuse_split_name(request.parameter);
}

// Without `split`, it ends the service's.
coord::Task<Response>
change_split(SiteApi& api, const Request& request, std::optional<Split> split) {
    const auto& service = request.parameter;
    if (api.stores.server_requests.is_member()) {
        auto passed = co_await pass_to_server(api, request);
        if (passed.status == 404) co_return plain(501, "The servers have a release before 0.6.0");
        co_return passed;
    }
    const auto* splits = api.catalog.splits();
    if (split && splits != nullptr && splits->size() >= agent::catalog::splits_max &&
        find_split(splits, service) == nullptr)
        co_return plain(429, "Too many services have a split: see 'roster split'");
    const SplitLook former(api, service);
    auto refusal = split ? find_mistyped_tag(*split, former) : std::string();
    if (!refusal.empty()) co_return plain(409, std::move(refusal));
    request.is_noted = true;
    PreparedNote note{&api.stores.notes, name_deed(request)};
    note.deed.kind = agent::journal::Subject::service;
    note.deed.service = former.view ? former.view->name : service;
    note.deed.what = split ? "split: " + describe(*split) : "split ended";
    note.deed.by = co_await find_author(api, request);
    if (split) split->by = note.deed.by;
    std::function<coord::Task<Response>()> write = [&api, split, note] {
        return store_split(api, split, note);
    };
    auto response = co_await on_agent(api, std::move(write));
    if (response.status == 200) co_await catch_up(api, view_patience);
    co_return response;
}

Response refuse_unread_splits() {
    return plain(503, ApiError::no_leader, "this agent has not read the splits from the core yet");
}

}  // namespace

coord::Task<Response> get_splits(Api& api, const Request& request) {
    if (api.catalog.splits() == nullptr) co_return refuse_unread_splits();
    json::array all;
    for (const auto& [service, split] : *api.catalog.splits())
        if (!request.principal->is_hidden(agent::rights::Resource::service, service))
            all.push_back(encode_split_look({api, service}));
    auto response = reply(request, all);
    add_contact_headers(api, response);
    co_return response;
}

coord::Task<Response> get_split(SinkApi& api, const Request& request) {
    if (request.has("waits")) co_return co_await tell_split_waits(api, request);
    if (api.catalog.splits() == nullptr) co_return refuse_unread_splits();
    const SplitLook look(api, request.parameter);
    if (!look.split) co_return plain(404, "This service has no split");
    auto response = reply(request, encode_split_look(look));
    add_contact_headers(api, response);
    co_return response;
}

coord::Task<Response> put_split(SiteApi& api, const Request& request) {
    if (auto refusal = co_await refuse_splitter(api, request)) co_return std::move(*refusal);
    auto shares = agent::catalog::parse_shares(request.all("share"));
    if (!shares.value) co_return plain(400, "Invalid split: " + shares.error);
    const std::optional<Split> split = Split{std::move(*shares.value), request.has("dns")};
    co_return co_await change_split(api, request, split);
}

coord::Task<Response> delete_split(SiteApi& api, const Request& request) {
    if (auto refusal = co_await refuse_splitter(api, request)) co_return std::move(*refusal);
    const std::optional<Split> none;
    co_return co_await change_split(api, request, none);
}

}  // namespace http
