// Tested by: tests/system/expect_test.py
#include "http/roster/expected.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/expectations/expectation_store.hpp"
#include "agent/fleet/jobs/job_engine.hpp"
#include "agent/status/overview/picture.hpp"
#include "http/consul/deed.hpp"
#include "http/roster/jobs.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"
#include "http/server/read.hpp"

#include <boost/json.hpp>

#include <utility>

namespace http {
namespace {

using ExpectedNumber = std::optional<std::uint16_t>;

json::object encode_expected(Api& api, const std::string& service) {
    const auto& record = api.picture.expected().find(service);
    const auto line = api.picture.find(service);
    const bool is_missed = !line && record.is_missed();
    const auto serving = line ? line->serving : 0;
    const bool is_short = line && serving < record.number().value_or(0);
    const auto* state = is_missed  ? (record.is_notice() ? "notice" : "missed")
                        : is_short ? "short"
                        : line     ? "well"
                                   : "gone";
    return {{"Service", text(service)},
            {"Expected", record.number() ? json::value(*record.number()) : json::value()},
            {"From",
             record.commanded  ? "command"
             : record.declared ? "definition"
                               : ""},
            {"Serving", serving},
            {"State", state},
            {"Why", text(is_missed ? agent::overview::explain_missed(record) : std::string())},
            {"SinceMs", line ? record.short_ms : record.ended_ms}};
}

std::optional<Response> refuse_expected_name(const std::string& name) {
    constexpr std::size_t name_bytes_max = 1024;
    if (name.empty() || name.size() > name_bytes_max || agent::valid_utf8(name) != name)
        return plain(400, "The name of a service has 1 to 1024 bytes of UTF-8");
    if (agent::fold_case(name) == agent::servers_service)
        return plain(400, "This name stands for the servers of the core: see 'roster servers'");
    return std::nullopt;
}

// Lookups ignore case, but numbers and rights do not. A number for "WEB" would miss a living "web".
std::optional<Response> refuse_other_spelling(Api& api, const Request& request) {
    if (api.picture.find(request.parameter)) return std::nullopt;
    for (const auto& one : agent::catalog::spellings(api.catalog.services(), request.parameter)) {
        const auto& name = one.view->name;
        if (api.picture.find(name) &&
            !request.principal->is_hidden(agent::rights::Resource::service, name))
            return plain(400, "This service is registered as '" + name + "': use that spelling");
    }
    return std::nullopt;
}

// On the agent thread. Half of the records are kept for the services that exist.
coord::Task<Response>
write_expected(FleetApi& api, std::string service, ExpectedNumber number, PreparedNote note) {
    auto& store = api.parts.expectations;
    const bool is_full = store.records().size() >= agent::expectations::records_max / 2;
    if (number && is_full && !store.find(service))
        co_return plain(429, "Too many services are expected: see 'roster expect'");
    const auto error = co_await store.set(service, number, note.make());
    if (error == coord::Errc::no_auth)
        co_return plain(403, "Only a server of the core may write this: run it on one");
    if (error) co_return plain(503, "No cluster leader: " + error.message());
    co_return Response{};
}

coord::Task<Response>
change_expected(FleetApi& api, const Request& request, ExpectedNumber number) {
    const auto& service = request.parameter;
    if (auto refusal = refuse_expected_name(service)) co_return std::move(*refusal);
    const auto who = co_await api.gate.complete(request.principal);
    if (who->caller.host.empty() || !who->token.empty()) {
        auto refused = api.gate.refuse(
            *who, agent::rights::Resource::service, service, agent::rights::Access::own);
        if (refused) co_return plain(403, std::move(refused->message));
    }
    if (number.value_or(0) > 0) {
        if (auto refusal = refuse_other_spelling(api, request)) co_return std::move(*refusal);
    }
    Response response;
    if (api.parts.job_engine.is_member()) {
        auto passed = co_await pass_to_server(api, request);
        response = std::move(passed).value_or(Response());
        if (response.status == 404) co_return plain(501, "The servers have an earlier release");
    } else {
        PreparedNote note{&api.stores.notes, name_deed(request)};
        note.deed.kind = agent::journal::Subject::service;
        note.deed.service = service;
        note.deed.what = number ? "expected: " + std::to_string(*number) : "expected: no number";
        note.deed.by = co_await find_author(api, request);
        std::function<coord::Task<Response>()> write = [&api, service, number, note] {
            return write_expected(api, service, number, note);
        };
        response = co_await on_agent(api, std::move(write));
    }
    if (response.status != 200) co_return response;
    // The caller's next look at this agent has the number.
    std::function<coord::Task<bool>()> read = [&api]() -> coord::Task<bool> {
        co_await api.parts.expectations.catch_up();
        co_return true;
    };
    co_await api.agent.run<bool>(std::move(read), agent_patience);
    const bool knows_all = api.proxy == nullptr;
    if (knows_all && number.value_or(0) > 0 && response.header.empty() &&
        !api.picture.find(service))
        response.header.emplace_back("X-Roster-Warning",
                                     "no instance is registered under this name");
    co_return response;
}

}  // namespace

coord::Task<Response> get_expected(Api& api, const Request& request) {
    if (!api.catalog.synced())
        co_return plain(503, "No cluster leader: this agent has not read the catalog yet");
    json::array all;
    for (const auto& [service, stored] : api.picture.expected().records()) {
        const bool is_asked = request.parameter.empty() || request.parameter == service;
        const bool is_back = !stored->expectation.number() && api.picture.find(service);
        if (is_asked && !is_back &&
            !request.principal->is_hidden(agent::rights::Resource::service, service))
            all.push_back(encode_expected(api, service));
    }
    if (!request.parameter.empty() && all.empty())
        co_return plain(404, "This service has no number, and is not missed");
    auto response = request.parameter.empty() ? reply(request, all) : reply(request, all.front());
    add_contact_headers(api, response);
    co_return response;
}

coord::Task<Response> put_expected(FleetApi& api, const Request& request) {
    const auto count = agent::net::parse_decimal(request.query("count"));
    if (!count || !std::in_range<std::uint16_t>(*count))
        co_return plain(400, "Invalid count: use a number from 0 to 65535");
    const ExpectedNumber number = static_cast<std::uint16_t>(*count);
    co_return co_await change_expected(api, request, number);
}

coord::Task<Response> delete_expected(FleetApi& api, const Request& request) {
    return change_expected(api, request, std::nullopt);
}

}  // namespace http
