#include "agent/base/config/unit_file.hpp"

#include "agent/base/config/repairs.hpp"
#include "agent/base/config/spelling.hpp"
#include "agent/base/config/unit_syntax.hpp"
#include "agent/base/model/addresses.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/fields.hpp"
#include "agent/base/model/plain_name.hpp"
#include "agent/base/model/secret_text.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/base/net/short_duration.hpp"

#include <algorithm>
#include <chrono>
#include <concepts>
#include <iterator>
#include <set>
#include <type_traits>
#include <utility>

namespace agent::config {
namespace {

constexpr std::chrono::seconds check_interval{10};

// A value in a unit's file. Its specifiers are replaced by parts of the unit's name.
struct Written {
    std::string_view value;
    std::string_view unit;
};

constexpr const char* closed_quotes = "words whose quotes are closed";

std::string escape_specifiers(std::string_view text) {
    std::string result;
    for (const char c : text) result += c == '%' ? "%%" : std::string(1, c);
    return result;
}

std::string to_word(std::string_view text) { return quote_word(escape_specifiers(text)); }

std::optional<std::vector<std::string>> words_of(const Written& written) {
    auto words = split_words(written.value);
    for (std::size_t i = 0; words && i < words->size(); ++i)
        (*words)[i] = expand_specifiers((*words)[i], written.unit);
    return words;
}

// Quotes around the whole value are not part of it.
std::string text_of(const Written& written) {
    const auto words = split_words(written.value);
    const bool is_quoted = written.value.starts_with('"') || written.value.starts_with('\'');
    const bool is_one = is_quoted && words && words->size() == 1;
    return expand_specifiers(is_one ? std::string_view(words->front()) : written.value,
                             written.unit);
}

// Each take() returns a description of the expected value; empty if the value is valid.
std::string take(const Written& written, const FieldRule& rule, std::string& to) {
    to = text_of(written);
    const auto why = rule.text.find_fault == nullptr ? std::nullopt : rule.text.find_fault(to);
    if (!why) return {};
    return std::string(rule.text.expected) + (why->empty() ? "" : " (" + *why + ")");
}

template <std::integral Number>
std::string take(const Written& written, const FieldRule& rule, Number& to) {
    const auto value = text_of(written);
    to = 0;
    if (value.empty()) return {};
    const auto number = net::parse_decimal(value);
    if (!number || *number < rule.min || *number > rule.max)
        return "a number from " + std::to_string(rule.min) + " to " + std::to_string(rule.max);
    to = static_cast<Number>(*number);
    return {};
}

std::string take(const Written& written, const FieldRule& rule, std::optional<std::uint16_t>& to) {
    to.reset();
    return text_of(written).empty() ? std::string() : take(written, rule, to.emplace());
}

std::string take(const Written& written, const FieldRule& rule, std::chrono::milliseconds& to) {
    const auto value = text_of(written);
    const auto duration = net::parse_duration(value);
    to = duration.value_or(std::chrono::milliseconds());
    return value.empty() || (duration && to.count() >= rule.min) ? "" : "a duration such as 10s";
}

std::string take(const Written& written, const FieldRule&, std::optional<Health>& to) {
    to = parse_health(text_of(written));
    return to ? "" : "passing, warning or critical";
}

std::string take(const Written& written, const FieldRule& rule, std::vector<int>& to) {
    return text_of(written).empty() ? "a number" : take(written, rule, to.emplace_back());
}

std::string take(const Written& written, const FieldRule&, HeaderFields& to) {
    const auto text = text_of(written);
    const auto equals = text.find('=');
    if (equals == std::string::npos) return "NAME=VALUE";
    to.emplace_back(text.substr(0, equals), text.substr(equals + 1));
    return {};
}

// The words of systemd.syntax(7).
std::string take(const Written& written, const FieldRule&, bool& to) {
    const auto word = fold_case(text_of(written));
    to = word == "yes" || word == "true" || word == "on" || word == "1";
    const bool is_no = word == "no" || word == "false" || word == "off" || word == "0";
    return to || is_no || word.empty() ? "" : "yes or no";
}

std::string take(const Written& written, const FieldRule&, std::vector<std::string>& to) {
    auto words = words_of(written);
    if (!words) return closed_quotes;
    if (words->empty()) to.clear();
    std::move(words->begin(), words->end(), std::back_inserter(to));
    return {};
}

std::string take(const Written& written, const FieldRule&, std::map<std::string, std::string>& to) {
    const auto words = words_of(written);
    if (!words) return closed_quotes;
    if (words->empty()) to.clear();
    for (const auto& word : *words) {
        const auto equals = word.find('=');
        if (equals == std::string::npos) return "KEY=VALUE";
        to[word.substr(0, equals)] = word.substr(equals + 1);
    }
    return {};
}

std::string take_repair(const Written& written, std::vector<std::string>& actions) {
    auto expected = take(written, {}, actions);
    const bool are_valid = std::all_of(actions.begin(), actions.end(), is_plain_name);
    return are_valid ? expected : "restart or the name of a command";
}

// ---- values that are a table in a file: words KEY=VALUE with the keys of that table

using Words = std::vector<std::string>;

// A URL may contain '=' as well.
bool is_setting(const std::string& word) {
    const auto mark = word.find_first_of("=:/");
    return mark != std::string::npos && word[mark] == '=';
}

// Returns an error message, or nothing. It never has the value, which may be a secret. `known` are
// the keys that the caller reads itself.
template <class Noun>
std::string take_setting(const std::string& word, Noun& to, std::vector<std::string_view> known) {
    if (!is_setting(word)) return "KEY=VALUE expected";
    const auto key = word.substr(0, word.find('='));
    const auto value = to_word(word.substr(key.size() + 1));
    std::optional<std::string> expected;
    each_field<Noun>([&](const auto& field) {
        if (field.keys.toml.empty()) return;
        known.push_back(field.keys.toml);
        if (!key.empty() && (key == field.keys.toml || key == field.keys.toml_alias))
            expected = take({value, ""}, field.rule, to.*field.member);
    });
    if (!expected) return "unknown key " + quote_unless_secret(key) + suggestion(key, known);
    return expected->empty() ? "" : key + "= must be " + *expected;
}

// Each take_table() returns an error message, or nothing. A word without a key is the first field.
template <class Noun>
requires has_fields<Noun> std::string take_table(const Words& words, Noun& to) {
    const auto first = std::string(std::get<0>(fields<Noun>).keys.toml) + "=";
    for (const auto& word : words) {
        auto fault = take_setting(is_setting(word) ? word : first + word, to, {});
        if (!fault.empty()) return fault;
    }
    return {};
}

template <class Noun>
std::string take_table(const Words& words, std::vector<Noun>& to) {
    return take_table(words, to.emplace_back());
}

template <class Noun>
std::string take_table(const Words& words, std::map<std::string, Noun>& to) {
    if (is_setting(words.front())) return "the first word must be a name";
    return take_table(Words(words.begin() + 1, words.end()), to[words.front()]);
}

struct SectionCheck {
    CheckDefinition definition;
    Words repairs;
};

struct Section {
    bool is_there = false;
    ServiceDefinition service;  // without its checks
    std::vector<SectionCheck> checks;
    CheckDefinition times;  // for the checks that do not have their own
    Words repairs;
};

// Calls visit(key, field) for the times that all kinds of checks have.
template <class Visit>
void each_time(Visit visit) {
    each_field<CheckDefinition>([&]<class T>(const Field<CheckDefinition, T>& field) {
        if constexpr (std::is_same_v<T, std::chrono::milliseconds>) {
            if (!field.rule.kind) visit(field.keys.consul, field);
        }
    });
}

CheckDefinition with_times(CheckDefinition check, const CheckDefinition& times) {
    each_time([&](std::string_view, const auto& field) {
        const bool is_used = field.member != &CheckDefinition::interval || is_polled(check.kind);
        if (is_used && (check.*field.member).count() == 0)
            check.*field.member = times.*field.member;
    });
    if (needs_interval(check.kind) && check.interval.count() == 0) check.interval = check_interval;
    return check;
}

std::string add_check(SectionCheck check, std::vector<SectionCheck>& to) {
    auto& definition = check.definition;
    definition.source = Source::unit;
    definition.kind = kind_of(definition);
    std::set<CheckKind> kinds;
    each_field<CheckDefinition>([&]<class T>(const Field<CheckDefinition, T>& field) {
        const auto kind = field.rule.kind.value_or(definition.kind);
        if (!field.rule.missing.empty() && definition.*field.member != T{})
            kinds.insert(runs_command(kind) ? CheckKind::script : kind);
    });
    if (kinds.size() != 1)
        return "a check needs exactly one target, such as a URL, HOST:PORT or script=LINE";
    if (!definition.tag.empty() && !check.repairs.empty())
        return "a check with a tag is never critical, so it starts no repair";
    auto fault = find_fault(with_times(definition, {}));
    to.push_back(std::move(check));
    return fault;
}

// Each URL or address is a check, with the settings of the line. Without those, the line is one.
std::string take_table(const Words& words, std::vector<SectionCheck>& to) {
    SectionCheck common;
    std::string script;
    std::string shell = "/bin/sh";
    Words targets;
    for (const auto& word : words) {
        const auto value = word.substr(word.find('=') + 1);
        std::string fault;
        if (!is_setting(word))
            targets.push_back(word);
        else if (word.starts_with("script="))
            script = value;
        else if (word.starts_with("shell="))
            shell = value;
        else if (word.starts_with("repair=") && is_plain_name(value))
            common.repairs.push_back(value);
        else if (word.starts_with("repair="))
            fault = "repair= must be restart or the name of a command";
        else
            fault = take_setting(word, common.definition, {"script", "shell", "repair"});
        if (!fault.empty()) return fault;
    }
    if (!script.empty() && !common.definition.args.empty()) return "remove script= or args=";
    if (!script.empty()) common.definition.args = {shell, "-c", script};
    if (targets.empty()) return add_check(std::move(common), to);
    for (const auto& target : targets) {
        auto check = common;
        const bool is_url = target.find("://") != std::string::npos;
        auto& field = is_url ? check.definition.http : check.definition.tcp;
        if (!std::exchange(field, target).empty()) return "a check has two targets";
        if (auto fault = add_check(std::move(check), to); !fault.empty()) return fault;
    }
    return {};
}

// ---- the section

// Calls visit(key, field) for each field that a file has. The section is in its unit already.
template <class Visit>
void each_entry(Visit visit) {
    each_field<ServiceDefinition>([&](const auto& field) {
        const auto& keys = field.keys;
        if (keys.toml.empty() || keys.toml == "unit") return;
        std::string key(keys.toml == "name" || keys.consul.empty() ? keys.toml : keys.consul);
        if (key.front() >= 'a') key.front() = static_cast<char>(key.front() - 'a' + 'A');
        visit(key, field);
    });
}

std::string
name_wrong_value(std::string_view key, const Written& written, const std::string& expected) {
    if (expected.empty()) return {};
    return std::string(key) + "= must be " + expected + ", found " +
           quote_unless_secret(expand_specifiers(written.value, written.unit));
}

// Returns an error message, or nothing.
template <class T>
std::string take_entry(std::string_view key, const Written& written, const FieldRule& rule, T& to) {
    if constexpr (requires { take(written, rule, to); }) {
        return name_wrong_value(key, written, take(written, rule, to));
    } else {
        const auto words = words_of(written);
        if (!words) return std::string(key) + "= must be " + closed_quotes;
        if (words->empty()) to = T();
        const auto fault = words->empty() ? "" : take_table(*words, to);
        return fault.empty() ? fault : std::string(key) + "=: " + fault;
    }
}

// Sets the field of that name. Returns an error message, or nothing.
std::string take(std::string_view key, const Written& written, Section& to) {
    if (key == "Check") return take_entry(key, written, {}, to.checks);
    if (key == "Repair") return name_wrong_value(key, written, take_repair(written, to.repairs));
    if (key == "Weight") return take_entry(key, written, {}, to.service.weights);
    Words known{"Check", "Repair", "Weight"};
    std::optional<std::string> fault;
    const auto take_into = [&](auto& noun) {
        return [&](std::string_view name, const auto& field) {
            known.emplace_back(name);
            if (name == key) fault = take_entry(key, written, field.rule, noun.*field.member);
        };
    };
    each_entry(take_into(to.service));
    each_time(take_into(to.times));
    if (fault) return *fault;
    return "unknown key \"" + std::string(key) + "\"" +
           suggestion(key, std::vector<std::string_view>(known.begin(), known.end()));
}

// Returns the values of a field, each for a word KEY=VALUE of its own.
template <class T>
Words list_values(const T& value) {
    if constexpr (std::is_same_v<T, std::string>) {
        return {value};
    } else if constexpr (std::is_same_v<T, bool>) {
        return {value ? "yes" : "no"};
    } else if constexpr (std::is_integral_v<T>) {
        return {std::to_string(value)};
    } else if constexpr (std::is_same_v<T, std::chrono::milliseconds>) {
        return {net::short_duration(value)};
    } else if constexpr (std::is_same_v<T, std::optional<Health>>) {
        return value ? Words{std::string(agent::format(*value))} : Words();
    } else if constexpr (std::is_same_v<T, HeaderFields::value_type>) {
        return {value.first + "=" + value.second};
    } else {
        Words values;
        for (const auto& each : value) values.push_back(list_values(each).front());
        return values;
    }
}

// Adds the words for the fields that are not as `usual`.
template <class Noun>
std::string with_settings(std::string text, const Noun& noun, const Noun& usual) {
    each_field<Noun>([&](const auto& field) {
        if (field.keys.toml.empty() || noun.*field.member == usual.*field.member) return;
        for (const auto& value : list_values(noun.*field.member))
            text.append(text.empty() ? "" : " ")
                .append(field.keys.toml)
                .append("=" + to_word(value));
    });
    return text;
}

// `usual` has the id and the name that the check gets by itself. Release 0.5.0 reads a line that has
// only a URL or an address.
std::string write_check(const CheckDefinition& check, CheckDefinition usual) {
    if (check.id.empty()) usual.id.clear();
    if (check.name.empty()) usual.name.clear();
    usual.interval = needs_interval(check.kind) ? check_interval : std::chrono::seconds();
    std::string target;
    if (check.kind == CheckKind::http && !is_setting(check.http)) {
        target = to_word(usual.http = check.http);
    } else if (check.kind == CheckKind::tcp && !is_setting(check.tcp)) {
        target = to_word(usual.tcp = check.tcp);
    } else if (check.args.size() == 3 && check.args[0] == "/bin/sh" && check.args[1] == "-c") {
        usual.args = check.args;
        target = "script=" + to_word(check.args[2]);
    }
    return with_settings(target, check, usual);
}

std::string to_value(const Weights& value) { return with_settings("", value, {}); }

std::string to_value(const std::string& value) {
    const auto text = escape_specifiers(value);
    const bool is_plain = text_of({text, ""}) == value &&
                          value.find_first_of("\r\n") == value.npos && !value.starts_with(' ') &&
                          !value.ends_with(' ') && !value.ends_with('\\');
    return is_plain ? text : quote_word(text);
}

std::string to_value(bool value) { return value ? "yes" : ""; }

std::string to_value(std::uint16_t value) { return value == 0 ? "" : std::to_string(value); }

std::string to_value(std::optional<std::uint16_t> value) {
    return value ? std::to_string(*value) : "";
}

std::string to_value(const std::vector<std::string>& values) {
    std::string text;
    for (const auto& value : values) text += (text.empty() ? "" : " ") + to_word(value);
    return text;
}

std::string to_value(const std::map<std::string, std::string>& values) {
    std::vector<std::string> words;
    for (const auto& [key, value] : values) words.push_back(key + "=" + value);
    return to_value(words);
}

// Sets the fields that the section has. Returns an error message that begins with the line number,
// or nothing.
std::string take_section(const std::string& text, std::string_view unit, Section& to) {
    for (const auto& [section, key, value, number] : read_unit_lines(text)) {
        if (section != "X-Roster") continue;
        to.is_there = true;
        if (key.empty() && !value) continue;
        const auto fault = value ? take(key, {*value, unit}, to) : "KEY=VALUE expected";
        if (!fault.empty()) return std::to_string(number) + ": " + fault;
    }
    return {};
}

}  // namespace

std::string expand_specifiers(std::string_view text, std::string_view unit) {
    const auto stem = unit.substr(0, unit.rfind('.'));
    const auto at = stem.find('@');
    std::string result;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const char specifier = text[i] == '%' && i + 1 < text.size() ? text[i + 1] : '\0';
        switch (specifier) {
            case 'n': result += unit; break;
            case 'N': result += stem; break;
            case 'p': result += stem.substr(0, at); break;
            case 'i': result += at == std::string_view::npos ? "" : stem.substr(at + 1); break;
            case '%': result += '%'; break;
            default: result += text[i]; continue;
        }
        ++i;
    }
    return result;
}

std::string write_section(const ServiceDefinition& service) {
    std::string text = "[X-Roster]\n";
    const auto write = [&](std::string_view key, const std::string& value) {
        if (!value.empty()) text.append(key).append("=").append(value).append("\n");
    };
    each_entry([&](std::string_view key, const auto& field) {
        if constexpr (requires { to_value(service.*field.member); })
            write(key, to_value(service.*field.member));
    });
    auto usual = service;
    usual.checks.assign(service.checks.size(), {});
    complete(usual);
    for (std::size_t i = 0; i < service.checks.size(); ++i)
        write("Check", write_check(service.checks[i], usual.checks[i]));
    return text;
}

UnitDeclaration read_unit_files(std::string_view unit, const std::vector<UnitFile>& files) {
    Section section;
    for (const auto& [path, text] : files) {
        const auto fault = take_section(text, unit, section);
        if (!fault.empty()) return {{}, path + ":" + fault};
    }
    if (!section.is_there) return {};
    auto& service = section.service;
    if (service.name.empty()) service.name = expand_specifiers("%p", unit);
    if (service.id.empty()) service.id = expand_specifiers("%N", unit);
    service.unit = unit;
    for (const auto& check : section.checks)
        service.checks.push_back(with_times(check.definition, section.times));
    mend_addresses(service);
    complete(service);
    if (auto fault = validate(service); !fault.empty())
        return {{}, std::string(unit) + ": " + fault};
    std::vector<RepairRule> repairs;
    for (auto& action : section.repairs) repairs.push_back({service.id, "", std::move(action)});
    for (std::size_t i = 0; i < section.checks.size(); ++i)
        for (const auto& action : section.checks[i].repairs)
            repairs.push_back({service.id, service.checks[i].id, action});
    return {std::move(service), {}, std::move(repairs)};
}

std::string find_drain_remover(const std::vector<UnitFile>& files) {
    constexpr std::string_view drain_command = "roster drain ";
    bool had_drain = false;
    std::string remover;
    for (const auto& [path, text] : files) {
        for (const auto& [section, key, value, number] : read_unit_lines(text)) {
            if (section != "Service" || key != "ExecStop" || !value) continue;
            if (value->empty() && had_drain && remover.empty()) remover = path;
            if (value->find(drain_command) == std::string::npos) continue;
            had_drain = true;
            remover.clear();
        }
    }
    return remover;
}

}  // namespace agent::config
