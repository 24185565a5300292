#include "agent/consul/query.hpp"

#include "agent/base/model/pattern_groups.hpp"
#include "agent/base/net/api_error.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/discovery/catalog/any_case.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <tuple>

namespace agent::consul {
namespace {

// The values of a template's variables.
struct TemplateInput {
    std::string_view full;
    std::string_view prefix;
    std::vector<std::string> groups;  // of the regular expression
};

std::string value_of(std::string_view variable, const TemplateInput& input) {
    if (variable == "name.full") return std::string(input.full);
    if (variable == "name.prefix") return std::string(input.prefix);
    if (variable == "name.suffix") return std::string(input.full.substr(input.prefix.size()));
    std::size_t group = 0;
    if (variable.starts_with("match(") && variable.ends_with(')')) {
        const auto number = variable.substr(6, variable.size() - 7);
        const auto* end = number.data() + number.size();
        const auto read = std::from_chars(number.data(), end, group);
        if (read.ec == std::errc{} && read.ptr == end && group < input.groups.size())
            return input.groups[group];
    }
    return {};  // An unknown variable, such as Consul's ${agent.segment}.
}

// Replaces the variables until the result exceeds `room`, and subtracts its size from `room`.
void fill(std::string& text, const TemplateInput& input, std::size_t& room) {
    std::string out;
    for (std::size_t at = 0; at < text.size() && out.size() <= room;) {
        const auto begin = std::min(text.find("${", at), text.size());
        const auto end = text.find('}', begin);
        out.append(text, at, begin - at);
        if (end == std::string::npos) {
            out.append(text, begin);
            break;
        }
        out += value_of(std::string_view(text).substr(begin + 2, end - begin - 2), input);
        at = end + 1;
    }
    text = std::move(out);
    room -= std::min(room, text.size());
}

// Visits all texts in which a template may use variables.
template <class Service, class Use>
void each_text(Service& service, Use use) {
    use(service.service);
    use(service.near);
    for (auto* texts : {&service.tags, &service.failover.datacenters}) {
        for (auto& text : *texts) use(text);
    }
    for (auto& target : service.failover.targets) {
        use(target.peer);
        use(target.datacenter);
    }
    for (auto* meta : {&service.node_meta, &service.service_meta}) {
        for (auto& [key, text] : *meta) use(text);
    }
}

std::optional<PreparedQuery> filled(PreparedQuery query, const std::string& name) {
    TemplateInput input{name, query.name, {}};
    if (!query.pattern.regexp.empty()) input.groups = match_groups(query.pattern.regexp, name);
    auto room = query_bytes_max;
    each_text(query.service, [&](std::string& text) { fill(text, input, room); });
    if (room == 0) return std::nullopt;
    if (query.pattern.remove_empty_tags) std::erase(query.service.tags, "");
    return query;
}

std::optional<std::string> find_fault_alone(const PreparedQuery& query) {
    const auto& pattern = query.pattern;
    if (query.name.empty() && pattern.type.empty() && query.session.empty())
        return "Must be bound to a session";
    if (query.service.service.empty()) return "Must provide a Service name to query";
    if (query.name.size() > query_name_bytes_max)
        return "Name is longer than " + std::to_string(query_name_bytes_max) + " bytes";
    if (!query.ttl.empty() && !net::parse_duration(query.ttl))
        return "Bad DNS TTL '" + query.ttl + "': time: invalid duration \"" + query.ttl + "\"";
    if (!pattern.type.empty() && pattern.type != "name_prefix_match")
        return "Bad Template: unknown type '" + pattern.type + "'";
    const auto& failover = query.service.failover;
    if (failover.nearest < 0)
        return "Bad NearestN '" + std::to_string(failover.nearest) + "', must be >= 0";
    if (!failover.targets.empty() && (failover.nearest != 0 || !failover.datacenters.empty()))
        return "Targets cannot be populated with NearestN or Datacenters";
    std::string fault;
    each_text(query.service, [&](const std::string& text) {
        const auto last = text.rfind("${");
        const bool is_open = last != std::string::npos && text.find('}', last) == std::string::npos;
        if (is_open && !pattern.type.empty())
            fault = "Bad Template: Bad format '" + text + "': expected a closing brace";
    });
    if (!fault.empty()) return fault;
    const auto compiled = Pattern::compile(pattern.regexp);
    if (!compiled.value) return "Bad Template: " + compiled.error;
    return std::nullopt;
}

// The instance's health without the ignored checks.
Health health_without(const catalog::InstanceView& instance,
                      const std::vector<std::string>& ignored) {
    if (ignored.empty()) return instance.health;
    auto health = Health::passing;
    const auto add = [&](const std::vector<Check>& checks) {
        for (const auto& check : checks) {
            const auto& id = check.definition.id;
            if (std::find(ignored.begin(), ignored.end(), id) == ignored.end())
                health = std::max(health, check.status.health);
        }
    };
    add(instance.record.checks());
    if (instance.node) add(instance.node->record.checks);
    return health;
}

// Whether `all` has every pair of `some`.
template <class All>
bool includes_pairs(const All& all, const std::map<std::string, std::string>& some) {
    return std::all_of(some.begin(), some.end(), [&](const auto& each) {
        const auto found = all.find(each.first);
        return found != all.end() && found->second == each.second;
    });
}

}  // namespace

std::string query_path(std::string_view id) {
    return std::string(queries_root) + '/' + escape_component(id);
}

std::optional<std::string> find_fault(const PreparedQuery& query, const PreparedQueries& others) {
    if (const auto fault = find_fault_alone(query))
        return fmt::format("{}: {}", words_of(net::ApiError::invalid_query), *fault);
    // Earlier releases stored names that differ only in case. Such a query may keep its name.
    const auto before = others.find(query.id);
    if (query.name.empty() || (before != others.end() && before->second->name == query.name))
        return std::nullopt;
    for (const auto& [id, other] : others) {
        if (id == query.id || !catalog::is_same_name(other->name, query.name)) continue;
        return fmt::format("{}{}' aliases an existing query name",
                           words_of(net::ApiError::query_name_taken),
                           query.name);
    }
    return std::nullopt;
}

std::optional<PreparedQuery> resolve(const PreparedQueries& queries, const std::string& name) {
    if (name.size() > query_name_bytes_max) return std::nullopt;
    if (const auto by_id = queries.find(name); by_id != queries.end()) return *by_id->second;
    // A query ranks above a template. Then the longer name wins, and then the same spelling.
    const auto rank = [&name](const PreparedQuery& query) {
        return std::tuple(
            query.pattern.type.empty(), query.name.size(), name.starts_with(query.name));
    };
    const PreparedQuery* best = nullptr;
    for (const auto& [id, query] : queries) {
        const bool is_template = !query->pattern.type.empty();
        const auto compared = is_template ? name.substr(0, query->name.size()) : name;
        if (!catalog::is_same_name(query->name, compared) || (!is_template && name.empty()))
            continue;
        if (best == nullptr || rank(*query) > rank(*best)) best = query.get();
    }
    if (best == nullptr) return std::nullopt;
    return best->pattern.type.empty() ? *best : filled(*best, name);
}

bool asks_for(const ServiceQuery& query, const catalog::InstanceView& instance) {
    if (instance.maintenance || instance.draining) return false;
    const bool has_tags =
        std::all_of(query.tags.begin(), query.tags.end(), [&](const std::string& tag) {
            return tag.starts_with('!')
                       ? !catalog::has_tag(instance, std::string_view(tag).substr(1))
                       : catalog::has_tag(instance, tag);
        });
    const bool has_node_meta =
        query.node_meta.empty() ||
        (instance.node && includes_pairs(instance.node->record.meta, query.node_meta));
    const auto worst = query.only_passing ? Health::passing : Health::warning;
    return has_tags && has_node_meta &&
           includes_pairs(instance.record.meta(), query.service_meta) &&
           health_without(instance, query.ignored_checks) <= worst;
}

}  // namespace agent::consul
