#include "modules/page/services.hpp"

#include "agent/status/overview/picture.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"
#include "modules/page/listing.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <set>

namespace http::page {
namespace {

using agent::overview::Level;
using Service = CatalogView::Service;

constexpr std::size_t service_tags_max = 8;
constexpr std::size_t causes_max = 2 * agent::overview::Picture::list_max;

// The view counts "passing" first.
bool is_all_passing(const Service& service) {
    return service.counts.front() == service.view->instances.size();
}

Counts counts_of(const Service& service) {
    const auto& [passing, warning, critical, maintenance, draining, held] = service.counts;
    return {{critical, held, warning, maintenance + draining, passing}};
}

bool is_listed(const Service& service, const Principal& who) {
    const auto& name = service.view->name;
    return name != agent::servers_service && !service.view->instances.empty() &&
           !who.is_hidden(agent::rights::Resource::service, name);
}

bool is_found(const Service& service, const Search& search) {
    return search.finds_name(service.view->name) ||
           std::any_of(service.tags.begin(), service.tags.end(), [&](const auto& tag) {
               return search.is_part_of(tag);
           });
}

agent::overview::Line line_of(Api& api, const Service& service) {
    const auto all = service.view->instances.size();
    const agent::overview::Line well{.name = {}, .level = Level::well, .serving = all, .all = all};
    const auto& name = service.view->name;
    return api.picture.is_well(name) ? well : api.picture.find(name).value_or(well);
}

json::object encode_row(Api& api, const Service& service, const Principal& who) {
    const auto line = line_of(api, service);
    json::array tags;
    for (const auto& tag : service.tags)
        if (tags.size() < service_tags_max) tags.push_back(short_text(tag));
    const bool sees_host = !who.is_hidden(agent::rights::Resource::node, line.host);
    return {{"Name", text(service.view->name)},
            {"Level", agent::overview::words(line.level).at(static_cast<std::size_t>(line.level))},
            {"Serving", line.serving},
            {"Of", line.all},
            {"Expected", line.expected},
            {"Counts", encode_counts(counts_of(service))},
            {"Tags", std::move(tags)},
            {"Host", text(sees_host ? line.host : "")},
            {"Why", short_text(line.why)},
            {"SinceMs", line.since_ms}};
}

}  // namespace

coord::Task<Response> get_services(Api& api, const Request& request) {
    auto parsed = parse_listing(api, request);
    if (auto* refusal = std::get_if<Response>(&parsed)) co_return std::move(*refusal);
    const auto& listing = std::get<Listing>(parsed);
    const auto& who = *request.principal;
    const auto names = request.all("service");
    const std::set<std::string, agent::catalog::AnyCaseOrder> wanted(names.begin(), names.end());
    Ranked<const Service*> rows(listing.offset);
    for (const auto& [name, service] : api.catalog.services()) {
        if (!wanted.empty() && !wanted.contains(agent::catalog::AnyCase{name})) continue;
        if (!is_listed(service, who) || !is_found(service, listing.search)) continue;
        const auto level = line_of(api, service).level;
        if (listing.only_trouble && level == Level::well) continue;
        rows.add(static_cast<std::size_t>(Level::down) - static_cast<std::size_t>(level), &service);
    }
    const auto encode = [&](const Service* service) { return encode_row(api, *service, who); };
    co_return reply(request, rows.encode(encode));
}

coord::Task<Response> get_causes(Api& api, const Request& request) {
    auto parsed = parse_listing(api, request);
    if (auto* refusal = std::get_if<Response>(&parsed)) co_return std::move(*refusal);
    const auto& who = *request.principal;
    std::vector<std::pair<Views, bool>> noted;  // one service each, and whether some of it is ill
    for (const auto& [name, service] : api.catalog.services()) {
        if (noted.size() == causes_max) break;
        if (is_all_passing(service) || !is_listed(service, who)) continue;
        const auto counts = counts_of(service);
        noted.emplace_back(Views{service.view},
                           counts.of(State::failing) + counts.of(State::held) > 0);
    }
    json::array services;
    Census all;
    for (const auto& service : noted) {
        Census census(std::get<Listing>(parsed).from_ms);
        const Visit count = [&](const auto& instance) {
            census.add(instance);
            if (service.second) all.add(instance);
        };
        co_await walk(service.first, who, count);
        auto row = encode_census(census, Census::Compared::everything);
        row["Name"] = text(service.first.front()->name);
        services.push_back(std::move(row));
    }
    json::object out;
    out["Services"] = std::move(services);
    out["All"] = encode_census(all, Census::Compared::places);
    out["Complete"] = noted.size() < causes_max;
    co_return reply(request, out);
}

}  // namespace http::page
