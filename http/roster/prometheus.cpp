#include "http/roster/prometheus.hpp"

#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <cctype>
#include <set>

namespace http {
namespace {

// Label names can only have letters, digits and underscores.
std::string label_of(std::string_view key) {
    std::string label(key);
    std::replace_if(
        label.begin(),
        label.end(),
        [](char c) { return std::isalnum(static_cast<unsigned char>(c)) == 0; },
        '_');
    return "__meta_roster_meta_" + label;
}

json::object encode_target(const agent::catalog::InstanceView& instance) {
    const auto& record = instance.record;
    const agent::net::HostPort endpoint{std::string(instance.address()), record.port()};
    std::string tags = ",";  // as for Consul: every tag is between two commas
    for (const auto tag : record.tags()) tags.append(tag).append(",");
    json::object labels{{"__meta_roster_service", text(record.service())},
                        {"__meta_roster_id", text(record.id())},
                        {"__meta_roster_node", text(record.node())},
                        {"__meta_roster_zone", text(instance.zone())},
                        {"__meta_roster_health", format(instance.health)},
                        {"__meta_roster_tags", text(tags)}};
    for (const auto& [key, value] : record.meta()) labels[label_of(key)] = text(value);
    return {{"targets", json::array{text(format(endpoint))}}, {"labels", std::move(labels)}};
}

}  // namespace

coord::Task<Response> get_prometheus_targets(Api& api, const Request& request) {
    if (!api.catalog.synced()) co_return plain(503, "This agent has not read the catalog yet");
    const auto names = request.all("service");
    const std::set<std::string, agent::catalog::AnyCaseOrder> wanted(names.begin(), names.end());
    json::array targets;
    for (const auto& [name, service] : api.catalog.services()) {
        if (!wanted.empty() && !wanted.contains(agent::catalog::AnyCase{name})) continue;
        for (const auto& instance : service.view->instances) {
            const auto& record = instance.record;
            if (record.port() != 0 && !request.principal->is_hidden(name, record.node()))
                targets.emplace_back(encode_target(instance));
        }
    }
    co_return reply(request, targets);
}

}  // namespace http
