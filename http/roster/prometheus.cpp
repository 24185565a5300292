#include "http/roster/prometheus.hpp"

#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"
#include "http/server/list_cache.hpp"
#include "http/server/read.hpp"
#include "http/server/site_scope.hpp"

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

json::object encode_target(const agent::catalog::InstanceView& instance, bool is_remote) {
    const auto& record = instance.record;
    const agent::net::HostPort endpoint{std::string(instance.address()), record.port()};
    std::string tags = ",";  // as for Consul: every tag is between two commas
    for (const auto tag : record.tags()) tags.append(tag).append(",");
    json::object labels{{"__meta_roster_service", text(record.service())},
                        {"__meta_roster_id", text(record.id())},
                        {"__meta_roster_node", text(record.node())},
                        {"__meta_roster_zone", text(instance.zone())},
                        {"__meta_roster_health", format(instance.health())},
                        {"__meta_roster_tags", text(tags)}};
    if (is_remote) labels["__meta_roster_site"] = text(record.datacenter());
    for (const auto& [key, value] : record.meta()) labels[label_of(key)] = text(value);
    return {{"targets", json::array{text(format(endpoint))}}, {"labels", std::move(labels)}};
}

class PrometheusTargets : public ListQuery {
public:
    PrometheusTargets(const CatalogView& catalog, const Request& request)
        : catalog_(catalog),
          name_(name_of_query(request, {})),
          site_(request.site),
          is_pretty_(request.has("pretty")) {
        for (const auto& name : request.all("service")) services_.insert(agent::fold_case(name));
        const auto& who = *request.principal;
        using agent::rights::Resource;
        const auto sees_all = [](const Principal* there) {
            return there->sees_all(Resource::service) && there->sees_all(Resource::node);
        };
        if (std::ranges::all_of(who.in_each(site_), sees_all)) return;
        who_ = request.principal;
        name_.append(" for ").append(name_rights(who));
    }

    [[nodiscard]] Scope find_scope() const override {
        return {name_ + SiteScope(catalog_, site_).name(),
                catalog_.changed_at(site_.empty() ? all_key : whole_key),
                catalog_.index()};
    }

    [[nodiscard]] Recipe make_recipe() const override {
        Recipe recipe;
        if (services_.empty())
            recipe.services = site_.empty() ? catalog_.views() : catalog_.whole_views();
        for (const auto& name : services_)
            std::ranges::move(catalog_.whole_views(name), std::back_inserter(recipe.services));
        const SiteScope sites(catalog_, site_);
        recipe.narrow = [sites](Recipe::Services& services) {
            sites.split(services, &agent::catalog::InstanceView::is_healthy);
        };
        recipe.write = [sites, who = who_, is_pretty = is_pretty_](
                           const ListItem& item, auto, std::string& out) {
            const auto& record = item.instance->record;
            const auto site = sites.site_of(*item.instance);
            if (record.port() != 0 &&
                !(who && who->in(site).is_hidden(record.service(), record.node())))
                write_element(
                    out,
                    encode_target(sites.show(*item.instance), sites.is_remote(*item.instance)),
                    is_pretty);
        };
        recipe.finish = [who = who_, is_pretty = is_pretty_](List& list) {
            if (who) list.extra = who->from;
            join_array(list, is_pretty);
        };
        return recipe;
    }

private:
    const CatalogView& catalog_;
    std::string name_;
    std::string site_;  // as in Request
    bool is_pretty_;
    std::set<std::string, agent::catalog::AnyCaseOrder> services_;  // empty: all
    Who who_;                                                       // null: sees everything
};

}  // namespace

coord::Task<Response> get_prometheus_targets(Api& api, const Request& request) {
    if (!api.catalog.synced()) co_return plain(503, "This agent has not read the catalog yet");
    auto answer =
        co_await api.lists.fetch(std::make_shared<const PrometheusTargets>(api.catalog, request));
    co_return std::move(answer.response);
}

}  // namespace http
