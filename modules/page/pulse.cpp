#include "modules/page/pulse.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/status/journal/journal.hpp"
#include "http/roster/journal.hpp"
#include "http/server/api.hpp"
#include "http/server/json.hpp"
#include "modules/page/listing.hpp"

#include <boost/json.hpp>

namespace http::page {
namespace {

namespace journal = agent::journal;

constexpr std::size_t changes_max = 2000;

// Without the fields that repeat others, and those that compress badly.
json::object encode_briefly(const journal::Entry& entry) {
    auto out = agent::fields_json(entry, &agent::Keys::consul, agent::Defaults::written);
    out.erase("Index");
    out.erase("Address");
    return out;
}

coord::Task<std::optional<journal::FoundEntries>>
find_changes(StatusApi& api, const Request& request, std::int64_t from_ms) {
    journal::EntryQuestion question{.from_ms = from_ms, .limit = changes_max};
    question.matches = [who = request.principal,
                        service = std::string(request.query("service")),
                        name = std::string(request.query("name"))](const journal::Entry& entry) {
        return journal::is_about(entry, name) && !is_hidden(*who, entry) &&
               (service.empty() || agent::catalog::is_same_name(entry.service, service));
    };
    std::function<coord::Task<journal::FoundEntries>()> work =
        [&all = api.parts.journal, question = std::move(question)] { return all.find(question); };
    return api.agent.run<journal::FoundEntries>(std::move(work), agent_patience);
}

}  // namespace

coord::Task<Response> get_pulse(Api& api, const Request& request) {
    if (auto refusal = refuse_if_off(api)) co_return std::move(*refusal);
    const auto& options = api.options;
    const auto who = co_await api.gate.complete(request.principal);
    const json::object out{{"Node", text(options.node)},
                           {"Datacenter", text(options.datacenter)},
                           {"Domain", text(options.domain)},
                           {"Dns", text(options.dns_listen.empty() ? "" : options.dns_listen[0])},
                           {"Version", options.version},
                           {"NowMs", options.clock_ms ? options.clock_ms() : 0},
                           {"Caller", text(who->describe())}};
    co_return reply(request, out);
}

coord::Task<Response> get_changes(StatusApi& api, const Request& request) {
    if (auto refusal = refuse_if_off(api)) co_return std::move(*refusal);
    const auto since = agent::net::parse_duration(request.query("since"));
    if (!since) co_return plain(400, "Invalid value for since: it must be a duration such as 10m");
    const auto from_ms = api.options.clock_ms() - since->count();
    const auto found = co_await find_changes(api, request, from_ms);
    if (!found) co_return refuse_late();
    json::array entries;
    for (const auto& entry : found->entries) entries.push_back(encode_briefly(entry));
    json::object out;
    out["KnownFromMs"] =
        std::max(from_ms, found->is_cut ? found->entries.front().time_ms : found->since_ms);
    out["Entries"] = std::move(entries);
    co_return reply(request, out);
}

}  // namespace http::page
