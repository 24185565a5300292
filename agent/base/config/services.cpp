#include "agent/base/config/services.hpp"

#include "agent/base/config/module_sections.hpp"
#include "agent/base/config/repairs.hpp"
#include "agent/base/model/addresses.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/fields.hpp"
#include "agent/base/model/plain_name.hpp"
#include "agent/base/net/decimal.hpp"

#include <algorithm>
#include <cmath>

namespace agent::config {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr milliseconds check_duration_max = std::chrono::hours(24 * 365);

Kind<Health> health() {
    return {"\"passing\", \"warning\" or \"critical\"", [](const toml::node& node) {
                const auto word = node.value_exact<std::string>();
                return word ? parse_health(*word) : std::nullopt;
            }};
}

void take_header(TableReader& in, std::string_view key, HeaderFields& out) {
    for (const auto* table : in.take_table(key)) {
        auto header = in.inner(*table, key);
        for (const auto& [name, node] : *table) {
            std::vector<std::string> values;
            header.take_one_or_list(name.str(), values, text());
            for (auto& value : values) out.emplace_back(name.str(), std::move(value));
        }
    }
}

void take_text(TableReader& in, std::string_view key, const TextRule& rule, std::string& out) {
    std::optional<std::string> given;
    in.take(key, given, text());
    if (!given) return;
    out = std::move(*given);
    const auto why = rule.find_fault == nullptr ? std::nullopt : rule.find_fault(out);
    if (!why) return;
    in.report_value(
        key, rule.expected, describe(toml::value(out)) + (why->empty() ? "" : ": " + *why));
}

// A number may also be in quotes, or written as 8080.0.
template <class T>
Kind<T> number(std::int64_t min, std::int64_t max) {
    auto kind = integer<T>(min, max);
    kind.convert = [strict = kind.convert](const toml::node& node) -> std::optional<T> {
        const auto text = node.value_exact<std::string>();
        const auto fraction = node.value_exact<double>();
        std::optional<std::int64_t> read;
        if (text) read = net::parse_decimal(*text);
        if (fraction && *fraction == std::floor(*fraction) && std::abs(*fraction) < 1e15)
            read = static_cast<std::int64_t>(*fraction);
        return read ? strict(toml::value<std::int64_t>(*read)) : strict(node);
    };
    return kind;
}

template <class Noun>
void take_fields(TableReader& in, Noun& out);

template <class Noun>
void take_all(TableReader in, Noun& out) {
    take_fields(in, out);
    in.finish();
}

template <class T>
void take_value(TableReader& in, std::string_view key, const FieldRule& rule, T& out) {
    if constexpr (std::is_same_v<T, std::string>) {
        take_text(in, key, rule.text, out);
    } else if constexpr (std::is_same_v<T, bool>) {
        in.take(key, out, boolean());
    } else if constexpr (std::is_integral_v<T>) {
        in.take(key, out, number<T>(rule.min, rule.max));
    } else if constexpr (std::is_same_v<T, std::optional<std::uint16_t>>) {
        in.take(key, out, number<std::uint16_t>(rule.min, rule.max));
    } else if constexpr (std::is_same_v<T, milliseconds>) {
        in.take(key, out, duration(milliseconds(rule.min), check_duration_max));
    } else if constexpr (std::is_same_v<T, std::optional<Health>>) {
        in.take(key, out, health());
    } else if constexpr (std::is_same_v<T, std::vector<std::string>>) {
        in.take_list(key, out, text());
    } else if constexpr (std::is_same_v<T, std::vector<int>>) {
        in.take_one_or_list(key, out, number<int>(rule.min, rule.max));
    } else if constexpr (std::is_same_v<T, std::map<std::string, std::string>>) {
        in.take_map(key, out, text());
    } else if constexpr (std::is_same_v<T, HeaderFields>) {
        take_header(in, key, out);
    } else if constexpr (has_fields<T>) {
        for (const auto* table : in.take_table(key)) take_all(in.inner(*table, key), out);
    } else if constexpr (requires { typename T::mapped_type; }) {
        for (const auto* table : in.take_table(key)) {
            auto members = in.inner(*table, key);
            for (const auto& [name, node] : *table)
                take_value(members, name.str(), {}, out[std::string(name.str())]);
        }
    } else {
        for (const auto* table : in.take_tables(key))
            take_all(in.inner(*table, key), out.emplace_back());
    }
}

template <class Noun>
void take_fields(TableReader& in, Noun& out) {
    each_field<Noun>([&](const auto& field) {
        const auto& [key, consul, znode, alias] = field.keys;
        if (!key.empty()) take_value(in, key, field.rule, out.*field.member);
        if (alias.empty()) return;
        if (in.has(key) && in.has(alias)) {
            in.report("\"" + std::string(alias) + "\" is \"" + std::string(key) +
                          "\" by another name: remove one of them",
                      alias);
        }
        take_value(in, alias, field.rule, out.*field.member);
    });
}

// Exactly one key, such as http, says what the check does. Only an alias and a command in a
// container may have two.
void read_kind(TableReader& in, CheckDefinition& check) {
    std::vector<std::string_view> known;
    std::vector<std::pair<std::string_view, CheckKind>> given;
    const auto note = [&](std::string_view key, CheckKind kind) {
        known.push_back(key);
        if (in.has(key)) given.emplace_back(key, kind);
    };
    each_field<CheckDefinition>([&](const auto& field) {
        if (field.keys.toml == "args") note("script", CheckKind::script);  // a line for a shell
        if (!field.rule.missing.empty())
            note(field.keys.toml, field.rule.kind.value_or(check.kind));
    });
    if (given.empty()) return in.report("a check needs one of " + enumerate(known));
    check.kind = given.front().second;
    const auto second = given.size() > 1 ? std::optional(given[1].second) : std::nullopt;
    if ((check.kind == CheckKind::alias && second == CheckKind::alias) ||
        (check.kind == CheckKind::docker && second == CheckKind::script))
        given.erase(given.begin());
    if (given.size() > 1) {
        return in.report("a check can have only one target: remove \"" +
                             std::string(given[0].first) + "\" or \"" +
                             std::string(given[1].first) + "\"",
                         given[1].first);
    }
    const bool is_given = in.has("interval");
    if (needs_interval(check.kind) && !is_given) in.report("a check needs an \"interval\"");
    if (!is_polled(check.kind) && is_given) {
        in.report("a " + std::string(format(check.kind)) +
                      " check has no \"interval\": the agent does not run it",
                  "interval");
    }
}

CheckDefinition read_check(TableReader& in) {
    CheckDefinition check;
    check.source = Source::config;
    take_fields(in, check);
    std::string script;
    std::string shell = "/bin/sh";
    in.take("script", script, text());
    in.take("shell", shell, text());
    if (!script.empty()) check.args = {shell, "-c", script};
    read_kind(in, check);
    if (!check.tag.empty() && in.has("repair"))
        in.report("a check with a tag is never critical, so it starts no repair", "repair");
    in.finish();
    return check;
}

// Reads `repair` of services and checks.
struct RepairReader {
    std::vector<RepairRule>& rules;
    const std::vector<RepairCommand>* commands;  // null: they are in another file

    [[nodiscard]] std::vector<std::string> take(TableReader& in) const {
        std::vector<std::string> actions;
        in.take_one_or_list(
            "repair", actions, text_that(R"("restart" or the name of a command)", is_plain_name));
        if (const auto repair = check_module_of("repair"); repair.failed() && !actions.empty()) {
            in.report(repair.why(), "repair");
            return {};
        }
        for (const auto& action : actions)
            if (commands != nullptr && action != restart_action)
                check_repair_command(in, "repair", action, *commands);
        return actions;
    }

    // `rule` lacks the action.
    void add(TableReader& in,
             RepairRule rule,
             const std::vector<std::string>& actions,
             const std::string& unit) const {
        for (const auto& action : actions) {
            rule.action = action;
            rules.push_back(rule);
            if (action == restart_action && unit.empty())
                in.report(R"(a restart needs a unit: set "unit", or add one systemd check)",
                          "repair");
        }
    }
};

ServiceDefinition read_service(TableReader& in, Scripts scripts, const RepairReader& repairs) {
    ServiceDefinition service;
    const auto errors_before = in.error_count();
    take_fields(in, service);
    const auto actions = repairs.take(in);
    std::vector<TableReader> readers;
    std::vector<std::vector<std::string>> check_actions;
    for (const auto* table : in.take_tables("check")) {
        readers.push_back(in.inner(*table, "check"));
        check_actions.push_back(repairs.take(readers.back()));
        service.checks.push_back(read_check(readers.back()));
    }
    in.finish();

    mend_addresses(service);
    complete(service);
    if (in.error_count() != errors_before) return service;
    const auto unit = unit_to_restart(service);
    repairs.add(in, {service.id, "", ""}, actions, unit);
    for (std::size_t i = 0; i < readers.size(); ++i) {
        const auto& check = service.checks[i];
        repairs.add(readers[i], {service.id, check.id, ""}, check_actions[i], unit);
        if (const auto wrong = validate(check); !wrong.empty()) readers[i].report(wrong);
        if (runs_command(check.kind) && scripts == Scripts::refused) {
            readers[i].report("script checks are switched off (checks.enable_local_script_checks)");
        }
    }
    if (in.error_count() != errors_before) return service;
    if (const auto wrong = validate(service); !wrong.empty()) in.report(wrong);
    return service;
}

// Reads a check that is not inside a service. It belongs to the node, unless it names a service.
CheckDefinition read_lone_check(TableReader& in,
                                Scripts scripts,
                                const RepairReader& repairs,
                                const ServicesById& services) {
    const auto errors_before = in.error_count();
    const auto actions = repairs.take(in);
    std::string service_id;
    in.take("service_id", service_id, text());
    auto check = read_check(in);
    check.service_id = service_id;
    const auto* service = services.find_service_of(check);
    if (check.id.empty()) check.id = check.name;
    if (check.name.empty()) check.name = check.id;
    if (in.error_count() != errors_before) return check;
    auto unit = check.systemd;
    if (service != nullptr) {
        auto whole = *service;
        whole.checks.push_back(check);
        complete(whole);
        check = whole.checks.back();
        unit = unit_to_restart(whole);
    } else if (!service_id.empty() && !actions.empty()) {
        in.report(R"(a check with "repair" must be in the file of its service)", "repair");
        return check;
    }
    repairs.add(in, {service_id, check.id, ""}, actions, unit);
    if (check.id.empty()) {
        in.report("a check outside a service needs a name");
    } else if (const auto wrong = validate(check); !wrong.empty()) {
        in.report(wrong);
    } else if (runs_command(check.kind) && scripts == Scripts::refused) {
        in.report("script checks are switched off (checks.enable_local_script_checks)");
    }
    return check;
}

}  // namespace

std::string find_repair_fault(const std::string& name, const std::vector<RepairCommand>& commands) {
    std::vector<std::string_view> known;
    for (const auto& command : commands) {
        known.emplace_back(command.name);
        if (command.name != name) continue;
        if (!command.has_params) return {};
        return "a repair cannot give the command \"" + name + "\" its parameters";
    }
    return "there is no [[command]] \"" + name + "\"" + suggestion(name, known);
}

void check_repair_command(TableReader& in,
                          std::string_view key,
                          const std::string& name,
                          const std::vector<RepairCommand>& commands) {
    if (auto fault = find_repair_fault(name, commands); !fault.empty())
        in.report(std::move(fault), key);
}

void read_services(TableReader& in,
                   ServicesFile& out,
                   Scripts scripts,
                   const std::vector<RepairCommand>* commands) {
    const RepairReader repairs{out.repairs, commands};
    DeclaredIds service_ids("service");
    DeclaredIds check_ids("check");
    for (const auto* table : in.take_tables("service")) {
        auto reader = in.inner(*table, "service");
        const auto errors_before = in.error_count();
        out.services.push_back(read_service(reader, scripts, repairs));
        in.name_errors(errors_before, "service", out.services.back().name);
        service_ids.declare(out.services.back().id, reader);
        for (const auto& check : out.services.back().checks) check_ids.declare(check.id, reader);
    }
    std::map<std::string, std::size_t> counts;  // of checks, by service; "": of the node
    for (const auto& service : out.services)
        if (!service.id.empty()) counts[service.id] = service.checks.size();
    const ServicesById services(out.services);
    for (const auto* table : in.take_tables("check")) {
        auto reader = in.inner(*table, "check");
        auto check = read_lone_check(reader, scripts, repairs, services);
        check_ids.declare(check.id, reader);
        if (++counts[check.service_id] == checks_per_service_max + 1)
            return reader.report(std::string(check.service_id.empty() ? "a node" : "a service") +
                                 " may have at most 64 checks");
        if (!services.attach(check)) out.node_checks.push_back(std::move(check));
    }
}

ServicesById::ServicesById(std::vector<ServiceDefinition>& services) {
    for (auto& service : services)
        if (!service.id.empty()) services_.emplace(service.id, &service);
}

ServiceDefinition* ServicesById::find_service_of(const CheckDefinition& check) const {
    const auto found = services_.find(check.service_id);
    return found == services_.end() ? nullptr : found->second;
}

bool ServicesById::attach(const CheckDefinition& check) const {
    auto* service = find_service_of(check);
    if (service != nullptr) service->checks.push_back(check);
    return service != nullptr;
}

}  // namespace agent::config
