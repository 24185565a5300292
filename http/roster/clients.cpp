// Tested by: tests/system/split_test.py
#include "http/roster/clients.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/net/short_duration.hpp"
#include "agent/discovery/sinks/desired_set.hpp"
#include "agent/status/overview/questions.hpp"
#include "http/roster/hosts.hpp"
#include "http/roster/sinks.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace http {
namespace {

using agent::overview::HostFacts;

void add_reason(std::string& why, const std::string& reason) {
    why += (why.empty() ? "" : "; ") + reason;
}

json::array encode_connected_units(const std::vector<HostFacts>& all, std::string& why) {
    json::array rows;
    for (const auto& facts : all) {
        const auto clients = facts.clients.value_or(
            agent::overview::Clients{.why = "its agent, or that of a server, is older than 0.4.0"});
        if (!clients.why.empty())
            add_reason(why, facts.node + " lists no connections: " + clients.why);
        for (const auto& unit : clients.units) {
            auto row = fields_json(unit, &agent::Keys::consul, agent::Defaults::written);
            row["Node"] = text(facts.node);
            rows.emplace_back(std::move(row));
        }
    }
    return rows;
}

json::array encode_last_lookups(const std::vector<HostFacts>& all) {
    json::array rows;
    for (const auto& facts : all) {
        const auto last = facts.lookups.value_or(agent::overview::LastLookups());
        for (const auto& [by, ago] :
             {std::pair("DNS", last.by_dns), std::pair("HTTP", last.by_http)})
            if (ago) rows.push_back({{"Node", text(facts.node)}, {"By", by}, {"AgoSeconds", *ago}});
    }
    return rows;
}

// Adds "Sinks" and "Subscribers".
void add_following_sinks(const agent::sinks::HostReports& reports,
                         const Request& request,
                         json::object& out) {
    json::array rows;
    json::array subscribers;
    for (const auto& [host, sinks] : reports) {
        if (request.principal->is_hidden(agent::rights::Resource::node, host)) continue;
        for (const auto& [name, sink] : sinks) {
            if (!agent::sinks::follows(sink.services, request.parameter)) continue;
            if (sink.client.empty())
                rows.push_back({{"Node", text(host)}, {"Sink", text(name)}});
            else
                subscribers.push_back({{"Node", text(host)},
                                       {"Client", text(sink.client)},
                                       {"Lapse", text(sink.lapse)}});
        }
    }
    out["Sinks"] = std::move(rows);
    out["Subscribers"] = std::move(subscribers);
}

// A pattern would also match a mistyped name.
bool has_sink_of_name(const agent::sinks::HostReports& reports, const std::string& service) {
    const auto is_it = [&](const auto& named) {
        return agent::catalog::is_same_name(named, service);
    };
    for (const auto& [host, sinks] : reports)
        for (const auto& [name, sink] : sinks)
            if (std::ranges::any_of(sink.services, is_it)) return true;
    return false;
}

std::string describe_unseen_clients(const std::vector<HostFacts>& all) {
    std::string unseen = "Roster cannot see lookups through libnss-roster, programs that keep an "
                         "answer or have a fixed address, or clients in other sites.";
    std::vector<std::string> too_old;
    const HostFacts* youngest = nullptr;
    std::uint32_t known_for = UINT32_MAX;
    for (const auto& facts : all) {
        if (!facts.lookups) too_old.push_back(facts.node);
        if (!facts.lookups || facts.lookups->known_for >= known_for) continue;
        known_for = facts.lookups->known_for;
        youngest = &facts;
    }
    if (youngest != nullptr)
        unseen += " An agent forgets lookups when it restarts: " + youngest->node +
                  " knows only those of the last " +
                  agent::net::short_duration(std::chrono::seconds(known_for)) + ".";
    if (!too_old.empty())
        unseen += " It takes release 0.6.0, also on the servers, to see the lookups on " +
                  name_some_hosts(too_old) + ".";
    return unseen;
}

}  // namespace

coord::Task<Response> get_clients(SinkApi& api, const Request& request) {
    using agent::overview::Answers;
    const auto& name = request.parameter;
    if (name.size() > agent::name_bytes_max) co_return plain(404, "No service has so long a name");
    const auto service = api.catalog.find_service(name);
    const bool has_instances = service && !service->instances.empty();
    agent::overview::Question question{.hosts = find_hosts(api, request), .lookups_of = name};
    if (has_instances) question.clients_of = agent::overview::addresses_of(*service);
    const bool has_addresses = !question.clients_of.empty();
    std::function<coord::Task<Answers>()> work = [&questions = api.parts.questions, question] {
        return questions.ask(question);
    };
    auto answers = co_await api.agent.run<Answers>(std::move(work), agent_patience);
    if (!answers) co_return refuse_late();
    auto& facts = answers->facts;
    auto& why = answers->why;
    std::ranges::sort(facts, {}, &HostFacts::node);
    auto lookups = encode_last_lookups(facts);
    std::optional<agent::sinks::HostReports> reports;
    if (api.catalog.connected()) reports = co_await read_sink_reports(api);
    if (!reports) add_reason(why, "the core does not list the sinks");
    if (!has_instances && lookups.empty() && !(reports && has_sink_of_name(*reports, name)))
        co_return plain(404,
                        "Service \"" + name + "\" has no instances" +
                            (why.empty()
                                 ? ", no sink names it, and no host remembers a lookup of it"
                                 : "; " + why));
    if (has_instances && !has_addresses)
        add_reason(why, "no instance has an IP address and a port");
    auto units = has_addresses ? encode_connected_units(facts, why) : json::array();
    json::object out{{"Clients", std::move(units)},
                     {"Lookups", std::move(lookups)},
                     {"Unseen", text(describe_unseen_clients(facts))},
                     {"Why", text(why)}};
    add_following_sinks(std::move(reports).value_or(agent::sinks::HostReports()), request, out);
    co_return reply(request, out);
}

}  // namespace http
