#include "modules/page/listing.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/net/decimal.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"
#include "http/server/proxy.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/json.hpp>

#include <set>

namespace http::page {
namespace {

constexpr std::size_t instances_at_once = 200;
constexpr std::chrono::milliseconds own_patience{500};

// Returns 0 for a missing parameter, and nothing for a malformed one.
std::optional<std::int64_t> read_count(const Request& request, std::string_view key) {
    if (!request.has(key)) return 0;
    const auto number = agent::net::parse_decimal(request.query(key));
    return number && *number >= 0 ? number : std::nullopt;
}

// Decides as the routes for drains do. `own`: the caller's services on this host, if they are known.
bool may_drain(const Api& api,
               const Principal& who,
               const json::value& row,
               const std::optional<std::set<std::string>>& own) {
    using agent::rights::Access;
    using agent::rights::Resource;
    if (!who.rules->has(Resource::service, Access::own)) return false;
    std::string error;
    const agent::JsonReader in(row, error);
    const bool is_instance = in.has("ID");
    const auto host = in.text(is_instance ? "Host" : "Name");
    if (!is_instance || host != api.options.node)
        return who.rules->find(Resource::node, host) >= Access::write;
    const bool is_own = !own || own->contains(in.text("ID"));
    return who.rules->find(Resource::service, in.text("Service")) >=
           (is_own ? Access::own : Access::write);
}

}  // namespace

std::optional<Response> refuse_if_off(const Api& api) {
    if (api.options.config.page) return std::nullopt;
    return plain(404, "The web page is switched off: see http.page");
}

std::variant<Listing, Response> parse_listing(const Api& api, const Request& request) {
    if (auto refusal = refuse_if_off(api)) return std::move(*refusal);
    const auto offset = read_count(request, "offset");
    if (!offset || static_cast<std::uint64_t>(*offset) > offset_max)
        return plain(400, "Invalid offset: use a number from 0 to " + std::to_string(offset_max));
    const auto from_ms = read_count(request, "from");
    if (!from_ms) return plain(400, "Invalid time: from is milliseconds since 1970");
    if (!api.catalog.synced())
        return plain(500, ApiError::no_leader, "this agent has not read the catalog yet");
    return Listing{Search(request.query("q")),
                   request.has("trouble"),
                   static_cast<std::size_t>(*offset),
                   *from_ms};
}

Views visible_services(const Api& api, const Principal& who) {
    Views views;
    for (const auto& [name, service] : api.catalog.services()) {
        if (name == agent::servers_service || service.view->instances.empty()) continue;
        if (!who.is_hidden(agent::rights::Resource::service, name)) views.push_back(service.view);
    }
    return views;
}

coord::Task<void> walk(const Views& services, const Principal& who, const Visit& visit) {
    const auto executor = co_await boost::asio::this_coro::executor;
    std::size_t seen = 0;
    for (const auto& service : services) {
        for (const auto& instance : service->instances) {
            if (!who.is_hidden(service->name, instance.record.node())) visit(instance);
            if (++seen % instances_at_once == 0)
                co_await boost::asio::post(executor, boost::asio::use_awaitable);
        }
    }
}

coord::Task<Response> reply_with_drains(Api& api, const Request& request, json::object list) {
    const auto who = co_await api.gate.complete(request.principal);
    // Only the caller's own agent knows what it allows. It decides anew, unless it is of an earlier
    // release.
    const bool may_all = !api.gate.is_enforcing() || is_passed_as_host(request);
    std::function<coord::Task<std::set<std::string>>()> work =
        [&registrar = api.stores.registrar, who]() -> coord::Task<std::set<std::string>> {
        std::set<std::string> ids;
        for (const auto& [id, service] : registrar.services())
            if (service.belongs_to(who->owner())) ids.insert(id);
        co_return ids;
    };
    std::optional<std::set<std::string>> own;
    if (!may_all)
        own = co_await api.agent.run<std::set<std::string>>(std::move(work), own_patience);
    if (auto* rows = list["Rows"].if_array()) {
        for (auto& row : *rows) {
            if (auto* fields = row.if_object())
                (*fields)["MayDrain"] = may_all || may_drain(api, *who, row, own);
        }
    }
    auto response = reply(request, list);
    // The caller's agent reads it, although it has passed on the browser's Accept-Encoding.
    response.may_compress = !is_passed(request);
    co_return response;
}

coord::Task<Response> pass_with_drains(Api& api, const Request& request) {
    auto response = co_await api.proxy->pass(request);
    if (response.status != 200) co_return response;
    boost::system::error_code malformed;
    auto list = json::parse(response.body, malformed);
    if (!list.is_object()) co_return plain(502, "The reply of the server's agent is malformed");
    co_return co_await reply_with_drains(api, request, std::move(list.get_object()));
}

json::string short_text(std::string_view from) {
    return json::string(agent::valid_utf8(from, text_bytes_max));
}

json::object encode_counts(const Counts& counts) {
    json::object out;
    for (std::size_t state = 0; state < state_names.size(); ++state)
        out[state_names.at(state)] = counts.by_state.at(state);
    return out;
}

json::object encode_census(const Census& census, Census::Compared compared) {
    const auto common = census.find_common(compared);
    json::array traits;
    for (const auto& trait : common.traits) {
        traits.push_back(json::object{{"Kind", trait.kind},
                                      {"Key", short_text(trait.key)},
                                      {"Value", short_text(trait.value)},
                                      {"Others", trait.others}});
    }
    return {{"Counts", encode_counts(census.counts())},
            {"Steady", encode_counts(census.steady())},
            {"Common",
             {{"Ill", common.ill}, {"Healthy", common.healthy}, {"Traits", std::move(traits)}}}};
}

}  // namespace http::page
