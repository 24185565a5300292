#include "agent/consul/query.hpp"

#include "agent/base/model/pattern_groups.hpp"
#include "agent/base/net/api_error.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/discovery/catalog/any_case.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <tuple>
#include <utility>

namespace agent::consul {
namespace {

// The values of a template's variables.
struct TemplateInput {
    std::string_view full;
    std::string_view prefix;
    std::vector<std::string> groups;  // of the regular expression
};

std::string_view without_blanks(std::string_view text) {
    constexpr std::string_view blanks = " \t\r\n";
    text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
    return text.substr(0, text.find_last_not_of(blanks) + 1);
}

// Returns nothing if the expression is neither a known variable nor match(N).
std::optional<std::string_view> value_of(std::string_view expression, const TemplateInput& input) {
    expression = without_blanks(expression);
    if (expression == "name.full") return input.full;
    if (expression == "name.prefix") return input.prefix;
    if (expression == "name.suffix") return input.full.substr(input.prefix.size());
    if (expression == "agent.segment") return "";
    if (!expression.starts_with("match")) return std::nullopt;
    const auto call = without_blanks(expression.substr(5));
    if (!call.starts_with('(') || !call.ends_with(')')) return std::nullopt;
    const auto number = without_blanks(call.substr(1, call.size() - 2));
    const auto* end = number.data() + number.size();
    int group = 0;
    const auto read = std::from_chars(number.data(), end, group);
    if (read.ec != std::errc{} || read.ptr != end) return std::nullopt;
    if (group < 0 || std::cmp_greater_equal(group, input.groups.size())) return "";
    return input.groups[static_cast<std::size_t>(group)];
}

struct FilledText {
    std::string text;
    std::string_view fault;  // Earlier releases have stored such texts, so these are filled, too.
};

// Replaces the variables until the result exceeds `room`. "$$" is a dollar sign.
FilledText fill_text(std::string_view text, const TemplateInput& input, std::size_t room) {
    FilledText out;
    while (!text.empty() && out.text.size() <= room) {
        if (!text.starts_with("${")) {
            out.text += text.front();
            text.remove_prefix(text.starts_with("$$") ? 2 : 1);
            continue;
        }
        const auto end = text.find('}');
        if (end == std::string_view::npos)
            return {out.text.append(text), "expected a closing brace"};
        if (const auto value = value_of(text.substr(2, end - 2), input))
            out.text += *value;
        else
            out.fault = "expected name.full, name.prefix, name.suffix, agent.segment or match(N)";
        text.remove_prefix(end + 1);
    }
    return out;
}

// Visits all texts in which a template may use variables.
template <class Service, class Use>
void each_text(Service& service, Use use) {
    use(service.service);
    use(service.near);
    for (auto* texts : {&service.tags, &service.ignored_checks, &service.failover.datacenters}) {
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
    each_text(query.service, [&](std::string& text) {
        text = fill_text(text, input, room).text;
        room -= std::min(room, text.size());
    });
    if (room == 0) return std::nullopt;
    if (query.pattern.remove_empty_tags) std::erase(query.service.tags, "");
    return query;
}

// Returns the first text of a template with an expression that it cannot fill.
std::optional<std::string> find_typo(const PreparedQuery& query) {
    std::optional<std::string> fault;
    if (query.pattern.type.empty()) return fault;
    each_text(query.service, [&](const std::string& text) {
        const auto wrong = fill_text(text, {}, query_bytes_max).fault;
        if (!fault && !wrong.empty())
            fault = fmt::format("Bad Template: Bad format '{}': {}", text, wrong);
    });
    return fault;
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

std::optional<std::string> find_fault_of_stored(const PreparedQuery& query) {
    const auto& pattern = query.pattern;
    if (query.name.empty() && pattern.type.empty() && query.session.empty())
        return "Must be bound to a session";
    if (query.service.service.empty()) return "Must provide a Service name to query";
    if (query.name.size() > query_name_bytes_max)
        return "Name is longer than " + std::to_string(query_name_bytes_max) + " bytes";
    if (!query.ttl.empty() && !net::parse_duration(query.ttl))
        return fmt::format("Bad DNS TTL '{0}': time: invalid duration \"{0}\": expected a number "
                           "with a unit and without a sign, such as \"10s\"",
                           query.ttl);
    if (!pattern.type.empty() && pattern.type != "name_prefix_match")
        return "Bad Template: unknown type '" + pattern.type + "'";
    const auto& failover = query.service.failover;
    if (failover.nearest < 0)
        return "Bad NearestN '" + std::to_string(failover.nearest) + "', must be >= 0";
    if (!failover.targets.empty() && (failover.nearest != 0 || !failover.datacenters.empty()))
        return "Targets cannot be populated with NearestN or Datacenters";
    const auto compiled = Pattern::compile(pattern.regexp);
    if (!compiled.value) return "Bad Template: " + compiled.error;
    return std::nullopt;
}

std::optional<std::string> find_fault(const PreparedQuery& query, const PreparedQueries& others) {
    auto fault = find_fault_of_stored(query);
    if (!fault) fault = find_typo(query);
    if (fault) return fmt::format("{}: {}", words_of(net::ApiError::invalid_query), *fault);
    // Earlier releases stored names that differ only in case. Such a query may keep its name.
    const auto before = others.find(query.id);
    const bool is_as_before = before != others.end() && before->second->name == query.name;
    if (is_as_before || (query.name.empty() && query.pattern.type.empty())) return std::nullopt;
    if (others.contains(query.name))
        return fmt::format("name '{}' aliases an existing query ID", query.name);
    for (const auto& [id, other] : others) {
        if (id == query.id || !catalog::is_same_name(other->name, query.name)) continue;
        if (query.name.empty() && other->pattern.type.empty()) continue;
        if (query.name.empty()) return "a query template with an empty name already exists";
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

bool matches(const ServiceQuery& query, const catalog::InstanceView& instance) {
    const bool has_tags =
        std::all_of(query.tags.begin(), query.tags.end(), [&](const std::string& tag) {
            return tag.starts_with('!')
                       ? !catalog::has_tag(instance, std::string_view(tag).substr(1))
                       : catalog::has_tag(instance, tag);
        });
    const bool has_node_meta =
        query.node_meta.empty() ||
        (instance.node && includes_pairs(instance.node->record.meta, query.node_meta));
    return has_tags && has_node_meta && includes_pairs(instance.record.meta(), query.service_meta);
}

verdict::Question question_of(const ServiceQuery& query, verdict::Question question) {
    question.worst = query.only_passing ? Health::passing : Health::warning;
    question.ignored_checks = query.ignored_checks;
    question.minds_split =
        std::ranges::all_of(query.tags, [](const auto& tag) { return tag.starts_with('!'); });
    return question;
}

}  // namespace agent::consul
