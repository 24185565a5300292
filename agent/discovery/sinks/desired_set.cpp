#include "agent/discovery/sinks/desired_set.hpp"

#include "agent/base/config/settings/sinks.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/model/unit_transition.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/instance_view.hpp"
#include "agent/discovery/catalog/named_ports.hpp"
#include "agent/discovery/catalog/split.hpp"
#include "coord/base/encoding.hpp"

#include <boost/asio/ip/address.hpp>
#include <boost/json.hpp>

#include <algorithm>
#include <tuple>

namespace agent::sinks {
namespace {

namespace json = boost::json;

constexpr std::size_t carried_name_bytes_max = 250;
// nginx's zone holds some tables, and 800 bytes and a TLS session for each server. Unused memory
// costs nothing.
constexpr std::size_t zone_kib_min = 64;
constexpr std::size_t zone_kib_each = 4;

// Returns the address as balancers write it, too; empty if they cannot take it.
std::string carried_address(std::string_view text) {
    if (!net::is_ip_address(text) || text.find('%') != std::string_view::npos) return {};
    if (text.find(':') == std::string_view::npos) return std::string(text);  // IPv4 has one form.
    return boost::asio::ip::make_address(std::string(text)).to_string();
}

bool is_carried(const DesiredInstance& instance) {
    return !instance.address.empty() && instance.port != 0 &&
           instance.id.size() + instance.node.size() <= carried_name_bytes_max;
}

bool is_backup(verdict::Rule rule) {
    return rule == verdict::Rule::other_zone || rule == verdict::Rule::stand_by;
}

bool is_leaving(verdict::Rule rule) {
    return rule == verdict::Rule::draining || rule == verdict::Rule::site_drained ||
           rule == verdict::Rule::zero_share;
}

DesiredInstance desired_instance(const verdict::Choice& choice) {
    const auto& instance = *choice.instance;
    const auto& record = instance.record;
    const auto tags = record.tags();
    return {.id = std::string(record.id()),
            .node = choice.site == nullptr
                        ? std::string(record.node())
                        : catalog::node_in_site(record.node(), choice.site->site),
            .address = carried_address(instance.address()),
            .port = record.port(),
            .weight = std::max<std::uint16_t>(choice.weight, 1),
            .zone = std::string(instance.zone()),
            .tags = {tags.begin(), tags.end()},
            .meta = record.meta(),
            .backup = is_backup(choice.rule) || choice.rule == verdict::Rule::next_site,
            .draining = is_leaving(choice.rule) || choice.weight == 0};
}

std::optional<catalog::OfferedPort> find_named_port(const catalog::InstanceView& instance,
                                                    std::uint16_t port) {
    for (auto& named : catalog::named_ports(instance))
        if (named.port == port && !named.is_of_mesh()) return std::move(named);
    return std::nullopt;
}

// `is_named`: some instance of the service has that port as a named one.
void use_port(DesiredInstance& wanted,
              const catalog::InstanceView& instance,
              std::uint16_t port,
              bool is_named) {
    if (!is_named && wanted.port == 0) wanted.port = port;
    if (!is_named || wanted.port == port) return;
    const auto named = find_named_port(instance, port);
    wanted.port = named ? port : 0;
    if (named) wanted.address = carried_address(named->addresses(instance).front());
}

void keep_distinct(std::vector<std::string>& addresses) {
    std::sort(addresses.begin(), addresses.end());
    addresses.erase(std::unique(addresses.begin(), addresses.end()), addresses.end());
}

// If balancers cannot take any of the primary instances, only backups are left. Balancers need a
// primary one: nginx rejects a file without one.
void keep_first(std::vector<DesiredInstance>& instances) {
    const auto is_first = [](const auto& one) { return !one.backup && !one.draining; };
    if (std::any_of(instances.begin(), instances.end(), is_first)) return;
    for (auto& instance : instances) instance.backup = false;
}

bool is_in_service(const DesiredService& service) {
    return std::any_of(service.instances.begin(), service.instances.end(), [](const auto& one) {
        return !one.draining;
    });
}

std::string nginx_zone(const DesiredService& service) {
    return std::to_string(zone_kib_min + zone_kib_each * service.instances.size()) + "k";
}

// Replaces invalid UTF-8, which JSON does not allow.
json::string valid_text(std::string_view text) {
    json::string valid;
    while (!text.empty()) {
        const auto character = coord::first_character(text);
        valid += character.point ? text.substr(0, character.bytes) : coord::replacement_character;
        text.remove_prefix(character.bytes);
    }
    return valid;
}

json::object encode_instance(const DesiredInstance& instance) {
    json::array tags;
    for (const auto& tag : instance.tags) tags.emplace_back(valid_text(tag));
    json::object meta;
    for (const auto& [key, value] : instance.meta) meta[valid_text(key)] = valid_text(value);
    return {{"id", valid_text(instance.id)},
            {"node", valid_text(instance.node)},
            {"address", instance.address},
            {"port", instance.port},
            {"endpoint", net::format(net::HostPort{instance.address, instance.port})},
            {"weight", instance.weight},
            {"zone", valid_text(instance.zone)},
            {"tags", std::move(tags)},
            {"meta", std::move(meta)},
            {"backup", instance.backup},
            {"draining", instance.draining}};
}

template <class T>
bool read(const json::object& from, std::string_view key, T& to) {
    const auto* found = from.if_contains(key);
    if (found == nullptr) return false;
    auto value = json::try_value_to<T>(*found);
    if (value) to = std::move(*value);
    return value.has_value();
}

const json::array* list_in(const json::object& from, std::string_view key) {
    const auto* found = from.if_contains(key);
    return found == nullptr ? nullptr : found->if_array();
}

std::optional<DesiredInstance> parse_instance(const json::value& value) {
    const auto* from = value.if_object();
    DesiredInstance instance;
    const bool is_whole =
        from != nullptr && read(*from, "id", instance.id) && read(*from, "node", instance.node) &&
        read(*from, "address", instance.address) && read(*from, "port", instance.port) &&
        read(*from, "weight", instance.weight) && read(*from, "zone", instance.zone) &&
        read(*from, "tags", instance.tags) && read(*from, "meta", instance.meta) &&
        read(*from, "backup", instance.backup) && read(*from, "draining", instance.draining);
    const bool is_good = is_whole && instance.port != 0 && instance.weight != 0 &&
                         !instance.address.empty() &&
                         carried_address(instance.address) == instance.address;
    return is_good ? std::optional(std::move(instance)) : std::nullopt;
}

}  // namespace

bool follows(const std::vector<std::string>& services, std::string_view service) {
    if (service.size() > carried_name_bytes_max) return false;
    const bool is_core = service == servers_service;
    return std::any_of(services.begin(), services.end(), [&](std::string_view pattern) {
        return is_core ? pattern == service : catalog::covers(pattern, service);
    });
}

bool awaits_release(const catalog::InstanceView& instance) {
    if (instance.is_drained()) return true;
    return instance.is_failing() && std::ranges::any_of(instance.record.checks(), is_unit_stopping);
}

DesiredService desire(const catalog::ServiceView& service,
                      const config::SinkConfig& sink,
                      const catalog::Where& where) {
    const verdict::Question question{
        .worst = sink.only_passing ? Health::passing : Health::warning,
        .tags = sink.tags,
        .minds_meta = true,
        .zone = sink.zone,
        .where = where,
        .weight_max = sink.kind == "haproxy" ? haproxy_weight_max : verdict::listed_weight_max};
    return desire(service, question, 0);
}

DesiredService
desire(const catalog::ServiceView& service, const verdict::Question& question, std::uint16_t port) {
    DesiredService desired{.name = service.name, .instances = {}, .is_registered = true};
    desired.instances.reserve(service.instances.size());
    const auto choices = verdict::select(service, question);
    const bool is_named = port != 0 && std::ranges::any_of(choices, [&](const auto& choice) {
                              return find_named_port(*choice.instance, port).has_value();
                          });
    // HAProxy has only one level of backups.
    const bool takes_next_site = std::ranges::none_of(choices, is_backup, &verdict::Choice::rule);
    for (const auto& choice : choices) {
        const auto& instance = *choice.instance;
        const bool is_split_out =
            question.follows_split() && instance.has_zero_share() && !is_in(choice.rule);
        desired.is_steered = desired.is_steered || choice.share;
        if (choice.site == nullptr && (awaits_release(instance) || is_split_out))
            desired.drained.push_back(
                {std::string(instance.record.id()), std::string(instance.record.node())});
        const bool is_next = takes_next_site && choice.rule == verdict::Rule::next_site;
        if (!verdict::is_in(choice.rule) && !is_leaving(choice.rule) && !is_next) continue;
        auto wanted = desired_instance(choice);
        use_port(wanted, instance, port, is_named);
        if (!wanted.draining && !is_next && !wanted.address.empty())
            desired.addresses.push_back(wanted.address);
        if (is_carried(wanted))
            desired.instances.push_back(std::move(wanted));
        else
            ++desired.left_out;
    }
    if (question.follows_split()) desired.split = catalog::split_version(service.instances);
    keep_distinct(desired.addresses);
    keep_first(desired.instances);
    return desired;
}

std::vector<DesiredInstance> list_endpoints(const DesiredService& service) {
    if (!is_in_service(service)) return {};
    const auto rank_of = [](const auto& one) { return std::pair(one.draining, one.backup); };
    std::vector<DesiredInstance> endpoints;
    std::map<std::pair<std::string_view, std::uint16_t>, std::size_t> places;
    for (const auto& instance : service.instances) {
        const auto [place, is_new] =
            places.try_emplace({instance.address, instance.port}, endpoints.size());
        if (is_new) {
            endpoints.push_back(instance);
            continue;
        }
        auto& known = endpoints[place->second];
        if (rank_of(instance) < rank_of(known))
            known = instance;
        else if (rank_of(instance) == rank_of(known))
            known.weight =
                static_cast<std::uint16_t>(std::min(known.weight + instance.weight, UINT16_MAX));
    }
    keep_first(endpoints);
    return endpoints;
}

bool concerns_sinks(const catalog::Instances::Change& change) {
    if (change.before == nullptr || change.after == nullptr) return true;
    const auto place_of = [](const catalog::InstanceView& one) {
        return std::tuple(one.address(), one.zone());
    };
    const auto definition_of = [](const PackedRecord& one) {
        return std::tuple(
            one.port(), one.weights(), one.tags(), one.meta(), one.warm_up_percent(), one.group());
    };
    const auto& was = change.before->record;
    const auto& is = change.after->record;
    return !change.before->has_same_reasons(*change.after) ||
           place_of(*change.before) != place_of(*change.after) ||
           (!was.is_same(is) && (definition_of(was) != definition_of(is) ||
                                 awaits_release(*change.before) != awaits_release(*change.after)));
}

DesiredService resize(DesiredService service, std::size_t count) {
    auto& instances = service.instances;
    if (instances.size() == count) return service;
    if (instances.size() > count) instances.resize(count);
    while (instances.size() < count) {
        const auto number = instances.size() + 1;
        DesiredInstance made_up;
        made_up.id = service.name + "-" + std::to_string(number);
        made_up.node = "example";
        made_up.address = "192.0.2." + std::to_string(number % 256);  // RFC 5737: never routed
        made_up.port = instances.empty() ? std::uint16_t{80} : instances.front().port;
        instances.push_back(std::move(made_up));
    }
    service.addresses.clear();
    for (const auto& instance : instances)
        if (!instance.draining) service.addresses.push_back(instance.address);
    keep_distinct(service.addresses);
    return service;
}

json::object to_json(const DesiredSet& set) {
    json::array services;
    for (const auto& service : set) {
        json::array instances;
        for (const auto& instance : service->instances)
            instances.emplace_back(encode_instance(instance));
        services.emplace_back(json::object{{"name", valid_text(service->name)},
                                           {"instances", std::move(instances)},
                                           {"addresses", json::value_from(service->addresses)},
                                           {"in_service", is_in_service(*service)},
                                           {"lower_name", valid_text(fold_case(service->name))},
                                           {"nginx_zone", nginx_zone(*service)}});
    }
    return {{"services", std::move(services)}};
}

std::optional<DesiredSet> parse_desired_set(const json::object& json) {
    const auto* services = list_in(json, "services");
    if (services == nullptr) return std::nullopt;
    DesiredSet set;
    for (const auto& value : *services) {
        const auto* from = value.if_object();
        DesiredService service;
        const auto* instances = from == nullptr ? nullptr : list_in(*from, "instances");
        if (instances == nullptr || !read(*from, "name", service.name)) return std::nullopt;
        if (from->contains("addresses") && !read(*from, "addresses", service.addresses))
            return std::nullopt;
        for (const auto& address : service.addresses)
            if (address.empty() || carried_address(address) != address) return std::nullopt;
        for (const auto& one : *instances) {
            auto instance = parse_instance(one);
            if (!instance) return std::nullopt;
            service.instances.push_back(std::move(*instance));
        }
        set.push_back(std::make_shared<const DesiredService>(std::move(service)));
    }
    return set;
}

}  // namespace agent::sinks
