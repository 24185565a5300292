#include "agent/config/consul_services.hpp"

#include "agent/model/fields.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <optional>
#include <type_traits>
#include <utility>

namespace agent::config {
namespace {

using Members = WrittenValue::Members;
using List = WrittenValue::List;

// Consul's API returns or accepts these keys, but this agent does not use them.
constexpr std::array<std::string_view, 9> silent_keys{"contenthash",
                                                      "createindex",
                                                      "datacenter",
                                                      "enterprisemeta",
                                                      "modifyindex",
                                                      "namespace",
                                                      "partition",
                                                      "peername",
                                                      "token"};
// These keys have an effect in Consul.
constexpr std::array<std::string_view, 2> mesh_keys{"connect", "proxy"};

// "DeregisterCriticalServiceAfter" and "deregister_critical_service_after" are one key.
std::string normalized(std::string_view key) {
    auto out = fold_case(key);
    std::erase(out, '_');
    return out;
}

bool is_one_of(const auto& keys, std::string_view key) {
    return std::find(keys.begin(), keys.end(), normalized(key)) != keys.end();
}

// ---- values

std::string toml_text(std::string_view text) {
    constexpr std::string_view digits = "0123456789abcdef";
    std::string out = "\"";
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        if (byte < 0x20 || byte == 0x7f)
            out.append("\\u00").append({digits[byte >> 4U], digits[byte & 15U]});
        else if (c == '"' || c == '\\')
            out.append({'\\', c});
        else
            out += c;
    }
    return out + '"';
}

std::string number_text(double number) {
    std::array<char, 32> text{};
    const auto end = std::to_chars(text.begin(), text.end(), number).ptr;
    std::string out(text.begin(), end);
    return out.find_first_of(".en") == std::string::npos ? out + ".0" : out;
}

bool is_null(const WrittenValue& value) { return value.get_if<std::monostate>() != nullptr; }

// Go writes "", 0 and null for missing values.
bool is_blank(const WrittenValue& value) {
    const auto* text = value.get_if<std::string>();
    const auto* number = value.get_if<std::int64_t>();
    return is_null(value) || (text != nullptr && text->empty()) ||
           (number != nullptr && *number == 0);
}

std::string toml_value(const WrittenValue& value) {
    if (const auto* text = value.get_if<std::string>()) return toml_text(*text);
    if (const auto* flag = value.get_if<bool>()) return *flag ? "true" : "false";
    if (const auto* number = value.get_if<std::int64_t>()) return std::to_string(*number);
    if (const auto* number = value.get_if<double>()) return number_text(*number);
    std::string out;
    const auto add = [&](std::string part) { out += (out.empty() ? "" : ", ") + std::move(part); };
    if (const auto* list = value.get_if<List>()) {
        for (const auto& each : *list) add(toml_value(each));
        return "[" + out + "]";
    }
    if (const auto* members = value.get_if<Members>()) {
        for (const auto& [key, each] : *members)
            if (!is_null(each)) add(toml_text(key) + " = " + toml_value(each));
    }
    return "{" + out + "}";
}

// The API takes durations also as numbers of nanoseconds.
std::string duration_toml(const WrittenValue& value) {
    const auto* integer = value.get_if<std::int64_t>();
    const auto* number = value.get_if<double>();
    if (integer == nullptr && number == nullptr) return toml_value(value);
    const auto nanoseconds = integer != nullptr ? static_cast<double>(*integer) : *number;
    const auto most = static_cast<double>(std::chrono::nanoseconds(net::duration_max).count());
    if (!(nanoseconds >= 0 && nanoseconds <= most)) return toml_value(value);
    return toml_text(net::format_duration(
        std::chrono::milliseconds(std::llround(std::ceil(nanoseconds / 1e6)))));
}

// ---- keys

// Calls visit(TOML's key, member) for the field of that name. Returns false if there is none.
template <class Noun, class Visit>
bool visit_field(std::string_view key, Visit visit) {
    const auto name = normalized(key);
    bool is_found = false;
    each_field<Noun>([&](const auto& field) {
        const auto& [toml, consul, znode, alias] = field.keys;
        if (is_found || toml.empty()) return;
        is_found =
            name == normalized(toml) || name == normalized(consul) || name == normalized(alias);
        if (is_found) visit(toml, field.member);
    });
    return is_found;
}

// An inline table for a noun such as Weights, whose keys are translated too.
template <class Noun>
std::string noun_toml(const WrittenValue& value) {
    const auto* members = value.get_if<Members>();
    if (members == nullptr) return toml_value(value);
    auto renamed = *members;
    for (auto& member : renamed) {
        visit_field<Noun>(member.key, [&](auto toml, auto) { member.key = toml; });
    }
    if constexpr (std::is_same_v<Noun, TaggedAddress>)
        std::erase_if(renamed, [](const auto& member) { return is_blank(member.value); });
    return toml_value({std::move(renamed), value.line});
}

// The API takes the address alone, too.
std::string tagged_toml(const WrittenValue& value) {
    const auto* members = value.get_if<Members>();
    if (members == nullptr) return toml_value(value);
    std::string out;
    for (const auto& [tag, tagged] : *members) {
        const bool is_text = tagged.get_if<std::string>() != nullptr;
        out +=
            (out.empty() ? "" : ", ") + toml_text(tag) + " = " +
            (is_text ? "{address = " + toml_value(tagged) + "}" : noun_toml<TaggedAddress>(tagged));
    }
    return "{" + out + "}";
}

template <class T>
std::string field_toml(const WrittenValue& value) {
    if constexpr (std::is_same_v<T, std::chrono::milliseconds>) {
        return duration_toml(value);
    } else if constexpr (std::is_same_v<T, decltype(ServiceDefinition::tagged_addresses)>) {
        return tagged_toml(value);
    } else if constexpr (has_fields<T>) {
        return noun_toml<T>(value);
    } else if constexpr (std::is_same_v<T, std::vector<NamedPort>>) {
        const auto* list = value.get_if<List>();
        if (list == nullptr) return toml_value(value);
        std::string out;
        for (const auto& each : *list) out += noun_toml<NamedPort>(each) + ", ";
        return "[" + out + "]";
    } else {
        return toml_value(value);
    }
}

// ---- the file

// A service, and the checks that belong to it.
struct FoundService {
    const WrittenValue* definition;
    std::vector<const WrittenValue*> checks = {};
};

const WrittenValue* find(const WrittenValue& object, std::string_view key) {
    const auto* members = object.get_if<Members>();
    if (members == nullptr) return nullptr;
    const auto found = std::find_if(members->begin(), members->end(), [&](const auto& member) {
        return normalized(member.key) == key;
    });
    return found == members->end() ? nullptr : &found->value;
}

std::string written_text(const WrittenValue* value) {
    const auto* text = value == nullptr ? nullptr : value->get_if<std::string>();
    return text == nullptr ? std::string() : *text;
}

// As in Consul, an empty "check" is ignored, while an empty one in a list is an error.
bool says_nothing(const WrittenValue& check) {
    const auto* members = check.get_if<Members>();
    return members != nullptr && std::all_of(members->begin(), members->end(), [](const auto& one) {
               return is_blank(one.value);
           });
}

// Appends the value, or each element of a list.
void append_each(const WrittenValue& value, std::vector<const WrittenValue*>& to) {
    const auto* list = value.get_if<List>();
    if (list == nullptr && !is_null(value) && !says_nothing(value)) to.push_back(&value);
    for (std::size_t i = 0; list != nullptr && i < list->size(); ++i) to.push_back(&(*list)[i]);
}

class Translation {
public:
    explicit Translation(const std::string& file) : file_(file) {}

    void add_file(const WrittenValue& root) {
        const auto* members = root.get_if<Members>();
        const auto is_list = [](const WrittenMember& member) {
            const auto key = normalized(member.key);
            return key == "services" || (key == "service" && !member.value.get_if<std::string>());
        };
        if (members == nullptr || std::none_of(members->begin(), members->end(), is_list)) {
            services_.push_back({&root});
        } else {
            for (const auto& member : *members) add_top(member, is_list(member));
        }
        for (const auto* check : checks_) add_check_of_file(*check);
        for (const auto& service : services_) write_service(service);
        for (const auto* check : node_checks_) write_check(*check, "[[check]]");
    }
    TranslatedServices take() { return std::move(out_); }

private:
    void line(std::string content, std::size_t from) {
        out_.toml += std::move(content) + "\n";
        out_.lines.push_back(from);
    }

    void add_top(const WrittenMember& member, bool is_service) {
        const auto key = normalized(member.key);
        std::vector<const WrittenValue*> found;
        append_each(member.value, found);
        if (is_service) {
            for (const auto* one : found) services_.push_back({one});
        } else if (key == "check" || key == "checks") {
            checks_.insert(checks_.end(), found.begin(), found.end());
        } else if (!is_one_of(silent_keys, key)) {
            line(toml_text(member.key) + " = " + toml_value(member.value), member.value.line);
        }
    }

    // The check may belong to a service of the file.
    void add_check_of_file(const WrittenValue& check) {
        const auto id = written_text(find(check, "serviceid"));
        const auto service = std::find_if(services_.begin(), services_.end(), [&](const auto& one) {
            const auto own = written_text(find(*one.definition, "id"));
            return !id.empty() &&
                   id == (own.empty() ? written_text(find(*one.definition, "name")) : own);
        });
        if (service == services_.end())
            node_checks_.push_back(&check);
        else
            service->checks.push_back(&check);
    }

    template <class Noun>
    void write_member(const WrittenMember& member) {
        const auto& key = member.key;
        const auto& value = member.value;
        if (is_null(value) || is_one_of(silent_keys, key)) return;
        if (is_one_of(mesh_keys, key)) {
            if (says_nothing(value)) return;
            out_.warnings.push_back(
                {file_, value.line, "\"" + key + "\" has no effect: there is no service mesh"});
            return;
        }
        const bool is_known =
            visit_field<Noun>(key, [&]<class T>(std::string_view toml, T Noun::*) {
                if (!is_blank(value))
                    line(std::string(toml) + " = " + field_toml<T>(value), value.line);
            });
        if (!is_known) line(toml_text(key) + " = " + toml_value(value), value.line);
    }

    void write_service(FoundService service) {
        const auto& definition = *service.definition;
        const auto* members = definition.get_if<Members>();
        if (members == nullptr)
            return line("service = [" + toml_value(definition) + "]", definition.line);
        line("[[service]]", definition.line);
        std::vector<const WrittenValue*> checks;
        for (const auto& member : *members) {
            const auto key = normalized(member.key);
            const auto kind = key == "kind" ? written_text(&member.value) : "";
            if (key == "check" || key == "checks") {
                append_each(member.value, checks);
            } else if (key == "locality" && member.value.get_if<Members>() != nullptr) {
                for (const auto& one : *member.value.get_if<Members>())
                    write_member<ServiceDefinition>(one);
            } else if (key != "kind" || !(kind.empty() || kind == "typical")) {
                write_member<ServiceDefinition>(member);
            }
        }
        checks.insert(checks.end(), service.checks.begin(), service.checks.end());
        for (const auto* check : checks) write_check(*check, "[[service.check]]");
    }

    void write_check(const WrittenValue& check, const std::string& header) {
        const auto* members = check.get_if<Members>();
        line(header, check.line);
        if (members == nullptr) return line("check = " + toml_value(check), check.line);
        const bool is_of_service = header != "[[check]]";
        for (const auto& member : *members) {
            if (is_of_service && normalized(member.key) == "serviceid") continue;
            write_member<CheckDefinition>(member);
        }
    }

    const std::string& file_;
    std::vector<FoundService> services_;
    std::vector<const WrittenValue*> checks_;  // of the file, outside of services
    std::vector<const WrittenValue*> node_checks_;
    TranslatedServices out_;
};

}  // namespace

TranslatedServices translate_services(const WrittenValue& root, const std::string& file) {
    Translation translation(file);
    translation.add_file(root);
    return translation.take();
}

}  // namespace agent::config
