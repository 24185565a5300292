#include "modules/page/hosts.hpp"

#include "agent/discovery/sinks/desired_set.hpp"
#include "agent/discovery/sinks/sink_reports.hpp"
#include "agent/discovery/verdict/explanation.hpp"
#include "agent/status/overview/conditions.hpp"
#include "agent/status/overview/picture.hpp"
#include "http/roster/overview.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"
#include "modules/page/listing.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <unordered_map>

namespace http::page {
namespace {

using agent::bulletins::Absence;
using agent::bulletins::AbsentHost;

constexpr std::size_t named_services_max = 32;  // in a row

struct HostRow {
    const agent::catalog::NodeView* node = nullptr;  // one of the two
    const AbsentHost* absent = nullptr;
    Counts counts = {};
};

agent::Problems visible_problems(const agent::NodeRecord& host, const Principal& who) {
    return filter_problems(agent::overview::problems_of(host), reader_of(who));
}

// Returns the host's own problem; empty if it has none.
std::string problem_of(const agent::NodeRecord& host, const Principal& who) {
    if (const auto* check = agent::overview::find_worst(host.checks))
        return agent::verdict::describe(*check);
    for (const auto& problem : visible_problems(host, who))
        if (problem.severity == agent::Severity::problem) return problem.text;
    return {};
}

bool has_left(const AbsentHost& host) {
    return (host.why == Absence::stopped && !host.stays_up) || host.why == Absence::revoked;
}

// Absent hosts come first, then those with a problem, with ill instances, drained ones, the rest.
std::size_t rank_of(const HostRow& row, const Principal& who) {
    if (row.absent != nullptr) return has_left(*row.absent) ? 3 : 0;
    const auto& host = row.node->record;
    if (!problem_of(host, who).empty()) return 1;
    if (row.counts.of(State::failing) + row.counts.of(State::warning) > 0) return 2;
    return host.drain ? 3 : 4;
}

json::array encode_visible(const std::vector<std::string>& services, const Principal& who) {
    json::array out;
    for (const auto& name : services) {
        if (out.size() == named_services_max) break;
        if (!who.is_hidden(agent::rights::Resource::service, name)) out.push_back(short_text(name));
    }
    return out;
}

json::object encode_absent(const AbsentHost& host, const Counts& counts, const Principal& who) {
    return {{"Name", text(host.node)},
            {"Address", text(host.address)},
            {"Version", short_text(host.version)},
            {"State", words(host.why).at(static_cast<std::size_t>(host.why))},
            {"SinceMs", host.since_ms},
            {"Services", encode_visible(host.services, who)},
            {"Counts", encode_counts(counts)}};
}

json::object encode_row(const HostRow& row, const Principal& who) {
    if (row.absent != nullptr) return encode_absent(*row.absent, row.counts, who);
    const auto& host = row.node->record;
    const auto problem = problem_of(host, who);
    json::array conditions;
    for (const auto& one : visible_problems(host, who)) conditions.push_back(short_text(one.text));
    json::object out{{"Name", text(host.name)},
                     {"Address", text(host.address)},
                     {"Zone", short_text(host.zone)},
                     {"Version", short_text(host.version)},
                     {"State", problem.empty() ? "up" : "trouble"},
                     {"Why", short_text(problem)},
                     {"Conditions", std::move(conditions)},
                     {"SinceMs", row.node->modified_ms},
                     {"Server", !host.raft_id.empty()},
                     {"External", host.external},
                     {"Counts", encode_counts(row.counts)}};
    if (host.drain)
        out["Drain"] = {{"Reason", short_text(host.drain->reason)},
                        {"UntilMs", host.drain->until_ms}};
    return out;
}

struct BalancerRow {
    const std::string* host;
    const agent::sinks::HostReport::value_type* sink;
};

json::object encode_row(const BalancerRow& row, const Principal& who) {
    return {{"Host", text(*row.host)},
            {"Name", text(row.sink->first)},
            {"Services", encode_visible(row.sink->second.services, who)}};
}

}  // namespace

coord::Task<Response> get_hosts(Api& api, const Request& request) {
    if (api.proxy != nullptr) co_return co_await pass_with_drains(api, request);
    auto parsed = parse_listing(api, request);
    if (auto* refusal = std::get_if<Response>(&parsed)) co_return std::move(*refusal);
    const auto& listing = std::get<Listing>(parsed);
    const auto who = co_await api.gate.complete(request.principal);
    const auto services = visible_services(api, *who);
    std::unordered_map<std::string_view, Counts> counts;
    const Visit count = [&](const auto& instance) {
        counts[instance.record.node()].add(state_of(instance));
    };
    co_await walk(services, *who, count);

    Ranked<HostRow> rows(listing.offset);
    const auto wanted = request.query("host");
    const auto add = [&](HostRow row, const auto& name, const auto& address, const auto& zone) {
        const auto& search = listing.search;
        if (!wanted.empty() && !agent::catalog::is_same_name(name, wanted)) return;
        if (who->is_hidden(agent::rights::Resource::node, name)) return;
        if (!search.finds_name(name) && !search.finds_address(address) && !search.is_part_of(zone))
            return;
        row.counts = counts[name];
        const auto rank = rank_of(row, *who);
        if (!listing.only_trouble || rank < 4) rows.add(rank, row);
    };
    for (const auto& absent : api.picture.bulletins().hosts.absent) {
        const auto node = api.catalog.find_node(absent.node);
        if (!node) add(HostRow{.absent = &absent}, absent.node, absent.address, "");
    }
    for (const auto& [name, node] : api.catalog.nodes())
        add(HostRow{.node = node.get()}, name, node->record.address, node->record.zone);
    auto out = rows.encode([&](const auto& row) { return encode_row(row, *who); });
    co_return co_await reply_with_drains(api, request, std::move(out));
}

coord::Task<Response> get_balancers(SinkApi& api, const Request& request) {
    auto parsed = parse_listing(api, request);
    if (auto* refusal = std::get_if<Response>(&parsed)) co_return std::move(*refusal);
    const auto& listing = std::get<Listing>(parsed);
    using Reports = coord::Result<agent::sinks::HostReports>;
    std::function<coord::Task<Reports>()> work =
        [&reports = api.parts.sink_reports]() -> coord::Task<Reports> {
        co_return co_await reports.read();
    };
    const auto reports = co_await api.agent.run<Reports>(std::move(work), agent_patience);
    if (!reports || !*reports) co_return refuse_late();
    const auto& who = *request.principal;
    const auto service = request.query("service");
    const bool is_hidden = who.is_hidden(agent::rights::Resource::service, service);
    Ranked<BalancerRow> rows(listing.offset);
    for (const auto& [host, sinks] : **reports) {
        if (who.is_hidden(agent::rights::Resource::node, host)) continue;
        for (const auto& sink : sinks) {
            if (service.empty() ||
                (!is_hidden && agent::sinks::follows(sink.second.services, service)))
                rows.add(0, {&host, &sink});
        }
    }
    co_return reply(request, rows.encode([&](const auto& row) { return encode_row(row, who); }));
}

}  // namespace http::page
