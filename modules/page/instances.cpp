#include "modules/page/instances.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/discovery/verdict/explanation.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"
#include "modules/page/listing.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <map>
#include <set>

namespace http::page {
namespace {

namespace catalog = agent::catalog;
namespace verdict = agent::verdict;

constexpr std::size_t instance_tags_max = 8;
constexpr std::size_t checks_shown_max = 64;
constexpr std::size_t output_bytes_max = 16U << 10U;

struct Scope {
    std::string_view service;
    std::string_view host;
    std::string_view id;

    [[nodiscard]] bool has(const catalog::InstanceView& instance) const {
        return (host.empty() || catalog::is_same_name(instance.record.node(), host)) &&
               (id.empty() || instance.record.id() == id);
    }
};

std::string version_of(const catalog::InstanceView& instance) {
    const auto meta = instance.record.meta();
    const auto found = meta.find("version");
    return found == meta.end() ? "" : found->second;
}

// A search of everything lists services and hosts by themselves, not with all their instances.
bool is_found(const catalog::InstanceView& instance, const Scope& scope, const Search& search) {
    const auto& record = instance.record;
    if (search.finds_name(record.id()) || search.finds_endpoint(instance.address(), record.port()))
        return true;
    if (scope.service.empty() && scope.host.empty()) return false;
    const auto tags = record.tags();
    return search.finds_name(scope.service.empty() ? record.service() : record.node()) ||
           search.is_part_of(instance.zone()) || search.is_part_of(version_of(instance)) ||
           std::any_of(tags.begin(), tags.end(), [&](auto tag) { return search.is_part_of(tag); });
}

json::object encode_row(const catalog::InstanceView& instance) {
    const auto& record = instance.record;
    const auto choice = verdict::by_state(instance);
    json::array tags;
    for (const auto tag : record.tags())
        if (tags.size() < instance_tags_max) tags.push_back(short_text(tag));
    return {{"Service", text(record.service())},
            {"ID", text(record.id())},
            {"Host", text(record.node())},
            {"Zone", short_text(instance.zone())},
            {"Address", text(format_endpoint(instance.address(), record.port()))},
            {"Version", short_text(version_of(instance))},
            {"Tags", std::move(tags)},
            {"State", state_names.at(static_cast<std::size_t>(state_of(instance)))},
            {"Why", short_text(verdict::explain(choice))},
            {"SinceMs", instance.since_ms},
            {"UntilMs", verdict::end_of(choice)},
            {"Drained", record.drain().has_value()}};  // itself, not with its host
}

json::array encode_checks(const catalog::InstanceView& instance) {
    auto checks = instance.record.checks();
    if (instance.node) {
        const auto& of_node = instance.node->record.checks;
        checks.insert(checks.end(), of_node.begin(), of_node.end());
    }
    std::stable_sort(checks.begin(), checks.end(), [](const auto& a, const auto& b) {
        return a.status.health > b.status.health;
    });
    json::array out;
    for (const auto& check : checks) {
        if (out.size() == checks_shown_max) break;
        out.push_back(
            json::object{{"ID", short_text(check.definition.id)},
                         {"Name", short_text(check.definition.name)},
                         {"Status", agent::format(check.status.health)},
                         {"Output", agent::valid_utf8(check.status.output, output_bytes_max)}});
    }
    return out;
}

void add_details(const Api& api,
                 const catalog::ServiceView& service,
                 const catalog::InstanceView& instance,
                 json::object& row) {
    json::object meta;
    for (const auto& [key, value] : instance.record.meta()) meta[text(key)] = short_text(value);
    const auto choices = verdict::select(service, api.options.dns_question);
    const auto& choice = *std::ranges::find(choices, &instance, &verdict::Choice::instance);
    row["Checks"] = encode_checks(instance);
    row["Meta"] = std::move(meta);
    const bool has_name = api.options.has_dns_name(service.name);
    row["Answered"] = has_name && verdict::is_in(choice.rule);
    row["AnsweredWhy"] = short_text(has_name ? verdict::explain(choice)
                                             : "DNS cannot answer for the service's name");
}

using WeighedChoices = std::map<const catalog::InstanceView*, verdict::Choice>;

// Returns none unless the list is of a whole service that has a split or a warm-up.
WeighedChoices find_weighed(const Api& api, const Scope& scope, const Views& services) {
    WeighedChoices weighed;
    if (scope.service.empty() || !scope.host.empty()) return weighed;
    for (const auto& service : services) {
        if (std::ranges::none_of(service->instances, &catalog::InstanceView::is_steered)) continue;
        for (const auto& choice : verdict::select(*service, api.options.dns_question))
            if (choice.share) weighed.emplace(choice.instance, choice);
    }
    return weighed;
}

void add_share(const WeighedChoices& weighed,
               const catalog::InstanceView* instance,
               json::object& row) {
    const auto found = weighed.find(instance);
    if (found == weighed.end()) return;
    const auto& choice = found->second;
    row["Share"] = choice.share.value_or(0);
    if (choice.rule == verdict::Rule::zero_share || choice.is_last_resort)
        row["Why"] = short_text(verdict::explain(choice));
}

// The versions and checks of a service. They are slow to read, so only of its first instances.
class Makeup {
public:
    void add(const catalog::InstanceView& instance) {
        if (++seen_ > instances_max) return;
        auto version = version_of(instance);
        const bool fits = versions_.size() < names_max || versions_.contains(version);
        if (fits && !version.empty()) ++versions_[std::move(version)];
        for (const auto& check : instance.record.checks()) {
            const auto& given = check.definition;
            if (checks_.size() < names_max)
                checks_.emplace(given.name.empty() ? given.id : given.name, given.kind);
        }
    }

    void encode(json::object& to) const {
        json::array versions;
        for (const auto& [name, count] : versions_)
            versions.push_back(json::object{{"Name", short_text(name)}, {"Count", count}});
        json::array checks;
        for (const auto& [name, kind] : checks_)
            checks.push_back(
                json::object{{"Name", short_text(name)}, {"Kind", agent::format(kind)}});
        to["Versions"] = seen_ > instances_max ? json::array() : std::move(versions);
        to["Checks"] = std::move(checks);
    }

private:
    static constexpr std::size_t instances_max = 2000;
    static constexpr std::size_t names_max = 12;

    std::size_t seen_ = 0;
    std::map<std::string, std::size_t> versions_;
    std::set<std::pair<std::string, agent::CheckKind>> checks_;
};

Views services_in(const Api& api, const Principal& who, const Scope& scope) {
    if (scope.service.empty()) return visible_services(api, who);
    auto view = api.catalog.find_service(scope.service);
    return view ? Views{std::move(view)} : Views();
}

}  // namespace

coord::Task<Response> get_instances(Api& api, const Request& request) {
    if (api.proxy != nullptr) co_return co_await pass_with_drains(api, request);
    auto parsed = parse_listing(api, request);
    if (auto* refusal = std::get_if<Response>(&parsed)) co_return std::move(*refusal);
    const auto& listing = std::get<Listing>(parsed);
    const Scope scope{request.query("service"), request.query("host"), request.query("id")};
    if (!scope.id.empty() && (scope.service.empty() || scope.host.empty()))
        co_return plain(400, "An instance's id needs its service and its host");
    const auto who = co_await api.gate.complete(request.principal);
    const auto services = services_in(api, *who, scope);
    const bool has_census = !scope.service.empty() || !scope.host.empty();
    Census census(listing.from_ms);
    const bool is_of_service = !scope.service.empty() && scope.host.empty();
    Makeup makeup;
    Ranked<const catalog::InstanceView*> rows(listing.offset);
    const Visit add = [&](const catalog::InstanceView& instance) {
        if (!scope.has(instance)) return;
        if (has_census) census.add(instance);
        if (is_of_service) makeup.add(instance);
        const auto state = state_of(instance);
        if (listing.only_trouble && state == State::passing) return;
        if (is_found(instance, scope, listing.search))
            rows.add(static_cast<std::size_t>(state), &instance);
    };
    co_await walk(services, *who, add);
    const auto weighed = find_weighed(api, scope, services);
    auto out = rows.encode([&](const catalog::InstanceView* instance) {
        auto row = encode_row(*instance);
        add_share(weighed, instance, row);
        if (!scope.id.empty()) add_details(api, *services.front(), *instance, row);
        return row;
    });
    if (has_census) out["Census"] = encode_census(census, Census::Compared::everything);
    if (is_of_service) {
        makeup.encode(out);
        out["HasDnsName"] = api.options.has_dns_name(scope.service);
        const auto address = api.options.find_virtual(scope.service);
        if (address && !services.empty()) out["VirtualAddress"] = agent::net::format_ipv4(*address);
    }
    co_return co_await reply_with_drains(api, request, std::move(out));
}

}  // namespace http::page
