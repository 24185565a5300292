#include "agent/base/model/check_rules.hpp"

#include "agent/base/model/addresses.hpp"
#include "agent/base/model/fields.hpp"
#include "agent/base/model/record_json.hpp"

#include <algorithm>
#include <cstddef>
#include <type_traits>
#include <utility>

namespace agent {
namespace {

std::size_t bytes_of(const std::string& text) { return text.size(); }
std::size_t bytes_of(const HeaderFields::value_type& field) {
    return field.first.size() + field.second.size();
}
std::size_t bytes_of(int) { return 0; }

template <class T>
std::size_t bytes_of(const std::vector<T>& list) {
    std::size_t sum = 0;
    for (const auto& each : list) sum += bytes_of(each);
    return sum;
}

template <class T>
std::string find_fault(const Field<CheckDefinition, T>& field, const CheckDefinition& check) {
    const auto& value = check.*field.member;
    const auto& rule = field.rule;
    std::string fault;
    const auto limit = [&](auto size, auto max, const char* unit) {
        if (fault.empty() && std::cmp_greater(size, max))
            fault = " is too large: the limit is " + std::to_string(max) + unit;
    };
    if constexpr (std::is_integral_v<T> && !std::is_same_v<T, bool>) limit(value, rule.max, "");
    if constexpr (requires { value.size(); }) {
        limit(value.size(), rule.entries_max, " entries");
        limit(bytes_of(value), rule.max, " bytes");
    }
    if constexpr (std::is_same_v<T, std::string>) {
        const bool is_used = !value.empty() && rule.kind == check.kind;
        if (fault.empty() && is_used && rule.text.find_fault != nullptr) {
            if (const auto why = rule.text.find_fault(value))
                fault = " is not " + std::string(rule.text.expected) +
                        (why->empty() ? "" : ": " + *why);
        }
    }
    return fault.empty() ? fault : std::string(field.keys.consul) + fault;
}

// Checks each field by its row. The whole check has one more limit: check_bytes_max.
std::string find_fault_of_fields(const CheckDefinition& check) {
    std::string fault;
    each_field<CheckDefinition>([&](const auto& field) {
        if (fault.empty()) fault = find_fault(field, check);
    });
    return fault;
}

// Returns an error message if the field with the target of the check is missing.
std::string find_gap(const CheckDefinition& check) {
    if (check.kind == CheckKind::alias && !check.alias_node.empty()) return {};
    if (check.kind == CheckKind::alias && !check.alias_service.empty()) return {};
    if (check.kind == CheckKind::docker && check.args.empty()) return "ScriptArgs is empty";
    std::string gap;
    each_field<CheckDefinition>([&](const auto& field) {
        const auto& value = check.*field.member;
        if (gap.empty() && field.rule.kind == check.kind &&
            value == std::remove_cvref_t<decltype(value)>{})
            gap = field.rule.missing;
    });
    return gap;
}

// Only the first target would be checked. Between kinds that 0.3.0 has, that stays allowed.
std::string find_second_target(const CheckDefinition& check) {
    std::string second;
    each_field<CheckDefinition>([&](const auto& field) {
        const auto& value = check.*field.member;
        const auto kind = field.rule.kind.value_or(check.kind);
        const bool is_own = kind == check.kind || (runs_command(kind) && runs_command(check.kind));
        if (!is_own && !field.rule.missing.empty() &&
            value != std::remove_cvref_t<decltype(value)>{} &&
            std::max(kind, check.kind) > CheckKind::container)
            second = field.keys.consul;
    });
    if (second.empty()) return second;
    return "it has two targets: a " + std::string(format(check.kind)) + " check cannot have " +
           second;
}

bool is_alphanumeric(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

// Like Consul's structs.ValidateServiceMetadata. Returns an error message, or nothing.
std::string validate_meta(const std::map<std::string, std::string>& meta) {
    constexpr std::size_t pairs_max = 64;
    constexpr std::size_t key_max = 128;
    constexpr std::size_t value_max = 512;
    if (meta.size() > pairs_max) return "cannot contain more than 64 key/value pairs";
    const auto allowed = [](char c) { return is_alphanumeric(c) || c == '_' || c == '-'; };
    for (const auto& [key, value] : meta) {
        std::string wrong;
        if (key.empty())
            wrong = "Key cannot be blank";
        else if (key.size() > key_max)
            wrong = "Key is too long (limit: 128 characters)";
        else if (!std::all_of(key.begin(), key.end(), allowed))
            wrong = "Key contains invalid characters";
        else if (key.starts_with("consul-"))
            wrong = "Key prefix 'consul-' is reserved for internal use";
        else if (value.size() > value_max)
            wrong = "Value is too long (limit: 512 characters)";
        else
            continue;
        return "Couldn't load metadata pair ('" + key.substr(0, key_max) + "', '" +
               value.substr(0, key_max) + "'): " + wrong;
    }
    return {};
}

// RFC 9110 §5.6.2.
bool is_token(std::string_view text) {
    const auto is_token_char = [](char c) {
        return is_alphanumeric(c) ||
               std::string_view("!#$%&'*+-.^_`|~").find(c) != std::string_view::npos;
    };
    return !text.empty() && std::all_of(text.begin(), text.end(), is_token_char);
}

bool has_control(std::string_view text) {
    return std::any_of(text.begin(), text.end(), [](char c) {
        const auto byte = static_cast<unsigned char>(c);
        return (byte < 0x20 && c != '\t') || byte == 0x7f;
    });
}

std::string find_fault_of_http(const CheckDefinition& check) {
    const auto url = net::parse_url(check.http);
    if (url && url->scheme == net::Url::Scheme::unix_socket && !is_from_file(check.source))
        return "HTTP must be an http or https URL: unix sockets are only for checks in this host's "
               "files";
    if (!check.method.empty() && !is_token(check.method))
        return "Method is not a word such as \"GET\"";
    for (const auto& [name, value] : check.header) {
        if (!is_token(name)) return "Header has a name with characters that are not allowed";
        if (has_control(value)) return "Header " + name + " has control characters in it";
    }
    return {};
}

std::string find_fault_of_tag(const CheckDefinition& check) {
    if (check.tag.empty()) return {};
    if (has_control(check.tag)) return "Tag has control characters in it";
    if (check.kind == CheckKind::systemd) return "a check of a unit cannot have a Tag";
    if (check.deregister_critical_after.count() > 0)
        return "a check with a Tag is never critical, so it cannot deregister its service";
    return {};
}

// The agent adds a check for the unit of a service.
bool gets_unit_check(const ServiceDefinition& service) {
    return !service.unit.empty() &&
           std::none_of(service.checks.begin(), service.checks.end(), [](const auto& check) {
               return check.kind == CheckKind::systemd;
           });
}

std::string validate_check(const CheckDefinition& check) {
    const auto wrong = find_fault(check);
    return wrong.empty() ? wrong : "Invalid check: " + wrong;
}

}  // namespace

std::string validate(const ServiceDefinition& service) {
    if (service.name.empty()) return "Missing service name";
    if (service.name.size() > name_bytes_max || service.id.size() > name_bytes_max)
        return "Invalid service name: Name and ID are limited to 1024 bytes";
    if (auto wrong = find_address_fault(service); !wrong.empty()) return wrong;
    if (const auto wrong = validate_meta(service.meta); !wrong.empty())
        return "Invalid Service Meta: " + wrong;
    if (service.ephemeral && service.port == 0 && service.unit.empty())
        return "Validation failed: an ephemeral service needs a port";
    if (service.weights.passing < 1) return "Invalid Weights: Passing must be greater than 0";
    if (service.warm_up.count() < 0 || service.warm_up > warm_up_max)
        return "Invalid WarmUp: it must be between 0s and 24h";
    if (service.checks.size() + (gets_unit_check(service) ? 1 : 0) > checks_per_service_max)
        return "Validation failed: a service may have at most 64 checks";
    JsonWriter json;
    json.put_fields(service);
    if (json.finish().size() > service_bytes_max)
        return "Validation failed: the service is larger than 64 KiB";
    for (const auto& check : service.checks) {
        if (auto wrong = validate_check(check); !wrong.empty()) return wrong;
    }
    return {};
}

std::string validate(const CheckDefinition& check) {
    if (check.name.empty()) return "Missing check name";
    if (!check.tag.empty() && check.service_id.empty())
        return "Invalid check: only a check of a service can have a Tag";
    return validate_check(check);
}

std::string find_fault(const CheckDefinition& check) {
    if (auto fault = find_fault_of_fields(check); !fault.empty()) return fault;
    if (check.interval.count() > 0 && check.ttl.count() > 0)
        return "Interval and TTL cannot both be specified";
    if (needs_interval(check.kind) && check.interval.count() <= 0)
        return check.kind <= CheckKind::script
                   ? "Interval must be > 0 for Script, HTTP or TCP checks"
                   : "Interval must be > 0 for " + std::string(format(check.kind)) + " checks";
    if (auto fault = find_second_target(check); !fault.empty()) return fault;
    if (check.kind == CheckKind::grpc && check.tcp_use_tls && !check.grpc_use_tls)
        return "a grpc check gets TLS by GRPCUseTLS, not TCPUseTLS";
    if (auto fault = find_fault_of_tag(check); !fault.empty()) return fault;
    if (check.failures_before_critical > 0 &&
        check.failures_before_warning > check.failures_before_critical)
        return "FailuresBeforeWarning can't be higher than FailuresBeforeCritical";
    if (check.success_before_passing < 0 || check.failures_before_warning < 0 ||
        check.failures_before_critical < 0)
        return "thresholds must not be negative";
    if (auto gap = find_gap(check); !gap.empty()) return gap;
    if (check.kind == CheckKind::http) {
        if (auto fault = find_fault_of_http(check); !fault.empty()) return fault;
    }
    JsonWriter json;
    put_check(json, check, Secrets::left_out);
    if (json.finish().size() > check_bytes_max) return "it is larger than 4 KiB";
    return {};
}

std::string find_fault_of_external(const CheckDefinition& check) {
    if (!check.tag.empty()) return "only a check that an agent runs can have a Tag";
    auto fault = find_fault_of_fields(check);
    if (!fault.empty() || check.http.empty()) return fault;
    return find_fault_of_http(check);
}

}  // namespace agent
