#include "http/roster/envoy.hpp"

#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/sinks/desired_set.hpp"
#include "agent/discovery/sinks/polling_sinks.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/json.hpp"
#include "http/server/learn.hpp"
#include "http/server/list_cache.hpp"
#include "http/server/read.hpp"

#include <boost/asio/post.hpp>
#include <boost/json.hpp>

#include <algorithm>
#include <charconv>
#include <map>
#include <utility>

namespace http {
namespace {

constexpr std::chrono::seconds hold_max{20};  // Envoy's own timeout must be longer.
constexpr std::string_view assignment_type =
    "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment";

struct DiscoveryRequest {
    std::string cluster;
    std::uint64_t version = 0;  // that Envoy has; 0: none
    std::string envoy = {};     // its node's id; empty: none
};

// Envoy sends a separate request for each cluster.
std::optional<DiscoveryRequest> parse_discovery(const std::string& body) {
    json::error_code malformed;
    const auto value = json::parse(body, malformed);
    const auto* fields = malformed ? nullptr : value.if_object();
    const auto* names = fields == nullptr ? nullptr : fields->if_contains("resource_names");
    if (names == nullptr || !names->is_array() || names->get_array().size() != 1) return {};
    const auto* name = names->get_array().front().if_string();
    if (name == nullptr || name->size() > agent::name_bytes_max) return {};
    DiscoveryRequest question{std::string(*name)};
    const auto* version = fields->if_contains("version_info");
    if (version != nullptr && version->is_string()) {
        const auto& text = version->get_string();
        std::from_chars(text.data(), text.data() + text.size(), question.version);
    }
    const auto* node = fields->if_contains("node");
    const auto* id =
        node == nullptr || !node->is_object() ? nullptr : node->get_object().if_contains("id");
    if (id != nullptr && id->is_string() && id->get_string().size() <= agent::name_bytes_max)
        question.envoy = id->get_string();
    return question;
}

json::object encode_endpoint(const agent::sinks::DesiredInstance& instance) {
    const json::object address{{"address", instance.address}, {"port_value", instance.port}};
    return {{"endpoint", {{"address", {{"socket_address", address}}}}},
            {"health_status", instance.draining ? "DRAINING" : "HEALTHY"},
            {"load_balancing_weight", instance.weight}};
}

// Standby instances get the next priority. Priorities start at 0 and have no gaps.
// If all instances drain, Envoy would send them all traffic (its panic mode). So it gets an empty
// list then; requests in progress still finish.
json::array encode_localities(const agent::sinks::DesiredService& service) {
    struct Locality {
        json::array endpoints;
        std::uint64_t weight = 0;
    };
    std::map<std::pair<int, std::string>, Locality> localities;
    for (const auto& instance : list_endpoints(service)) {
        auto& locality = localities[{instance.backup ? 1 : 0, instance.zone}];
        locality.endpoints.emplace_back(encode_endpoint(instance));
        locality.weight += service.is_steered && !instance.draining ? instance.weight : 1U;
    }
    json::array out;
    for (auto& [place, locality] : localities) {
        const auto& [priority, zone] = place;
        out.emplace_back(json::object{{"locality", {{"zone", text(zone)}}},
                                      {"priority", priority},
                                      {"load_balancing_weight", locality.weight},
                                      {"lb_endpoints", std::move(locality.endpoints)}});
    }
    return out;
}

json::object encode_assignment(const std::string& cluster,
                               const agent::sinks::DesiredService& service) {
    return {{"@type", assignment_type},
            {"cluster_name", text(cluster)},
            {"endpoints", encode_localities(service)}};
}

agent::sinks::SinkAnswer sink_answer(std::uint64_t version,
                                     const agent::sinks::DesiredService& service) {
    agent::sinks::SinkAnswer answer{version};
    for (const auto& instance : service.instances)
        if (!instance.draining)
            answer.active.insert(agent::instance_name(instance.id, instance.node));
    answer.split = service.split;
    for (const auto& [id, node] : service.drained)
        answer.drained.insert(agent::instance_name(id, node));
    return answer;
}

// Reports to `roster drain` which endpoints this Envoy has. Runs on the agent thread.
template <class Tell>
void tell_sinks(const SinkApi& api, Tell tell) {
    boost::asio::post(api.stores.io,
                      [&sinks = api.parts.polling_sinks, tell = std::move(tell)] { tell(sinks); });
}

// The reply for one cluster, without its opening brace and its version.
class EnvoyEndpoints : public ListQuery {
public:
    EnvoyEndpoints(const SinkApi& api, std::string cluster, std::vector<std::string> closed_sites)
        : api_(api), cluster_(std::move(cluster)), closed_sites_(std::move(closed_sites)) {}

    [[nodiscard]] Scope find_scope() const override {
        const auto& catalog = api_.catalog;
        const bool has_rule =
            catalog.sites() != nullptr && catalog.sites()->rule_of(cluster_) != nullptr;
        const auto service =
            has_rule ? catalog.find_whole_state(cluster_) : catalog.find_state(cluster_);
        // The version of a missing service is the catalog's index.
        const bool is_missing = service.spellings.empty();
        std::string name = "envoy ";
        for (const auto& site : closed_sites_) name += site + ",";
        return {name + std::to_string(cluster_.size()) + " " + cluster_ + service.spellings,
                is_missing ? catalog.version() : service.changed_at,
                is_missing ? catalog.index() : service.index};
    }

    [[nodiscard]] Recipe make_recipe() const override {
        constexpr std::size_t quick_instances_max = 50;
        const auto view = narrow(api_.catalog.find_whole(cluster_), agent::catalog::Scope::plain);
        Recipe recipe;
        recipe.is_slow = view && count_with_remote(*view) > quick_instances_max;
        recipe.finish = [view,
                         cluster = cluster_,
                         closed = closed_sites_,
                         index = find_scope().index](List& list) {
            auto service = view ? agent::sinks::desire(*view, {}) : agent::sinks::DesiredService{};
            auto answer = sink_answer(index, service);
            for (const auto& site : closed)
                std::erase_if(service.instances, [&](const auto& instance) {
                    return instance.node.ends_with(agent::catalog::node_in_site("", site));
                });
            const auto resource = json::serialize(encode_assignment(cluster, service));
            answer.digest = std::hash<std::string>()(resource);
            list.extra = std::make_shared<const agent::sinks::SinkAnswer>(std::move(answer));
            list.body = std::make_shared<const Body>("\"resources\":[" + resource + "]}");
            list.own_bytes = 2 * list.body->size();
        };
        return recipe;
    }

    void on_result(const List& list) const override {
        const auto newest = std::static_pointer_cast<const agent::sinks::SinkAnswer>(list.extra);
        tell_sinks(api_,
                   [cluster = cluster_, newest](auto& sinks) { sinks.changed(cluster, *newest); });
    }

private:
    const SinkApi& api_;
    std::string cluster_;
    std::vector<std::string> closed_sites_;  // The caller may not see their instances.
};

}  // namespace

coord::Task<Response> post_envoy_endpoints(SinkApi& api, const Request& request) {
    if (auto refusal = refuse_hosts(api, request)) co_return std::move(*refusal);
    const auto question = parse_discovery(request.body);
    if (!question) co_return plain(400, "Invalid DiscoveryRequest: it must name one cluster");
    if (auto refusal = co_await learn(api, SubjectKind::service, question->cluster, Keep::followed))
        co_return std::move(*refusal);
    Request asked;
    asked.target.path = request.target.path;
    asked.target.query = {{"cluster", question->cluster}};
    asked.on_hangup = request.on_hangup;
    const agent::sinks::PollingSink sink{"envoy " + question->envoy + " " + question->cluster,
                                         question->cluster};
    tell_sinks(api, [=, version = question->version](auto& sinks) { sinks.asked(sink, version); });
    const auto closed = find_closed_sites(api, request);
    for (const auto& site : closed) asked.target.query.emplace_back("without", site);
    const auto endpoints = std::make_shared<const EnvoyEndpoints>(api, question->cluster, closed);
    Query query{service_key(question->cluster)};
    query.fetch = [&lists = api.lists, endpoints] { return lists.fetch(endpoints); };
    ReadOptions options;
    options.index = question->version;
    options.wait = hold_max;
    auto response = co_await read(api, asked, options, std::move(query));
    if (response.status != 200) co_return response;
    const auto version =
        std::find_if(response.header.begin(), response.header.end(), [](const auto& field) {
            return field.first == "X-Consul-Index";
        })->second;
    if (version == std::to_string(question->version)) {
        Response unchanged;
        unchanged.status = 304;
        co_return unchanged;
    }
    tell_sinks(api, [=](auto& sinks) { sinks.answered(sink, std::stoull(version)); });
    auto pieces = response.shared->pieces();
    pieces.insert(pieces.begin(), make_piece("{\"version_info\":\"" + version + "\","));
    response.shared = std::make_shared<const Body>(std::move(pieces), 0);
    co_return response;
}

}  // namespace http
