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

#include <algorithm>
#include <chrono>
#include <iterator>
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

std::string take(const Written& written, const FieldRule& rule, std::uint16_t& to) {
    const auto value = text_of(written);
    to = 0;
    if (value.empty()) return {};
    const auto number = net::parse_decimal(value);
    if (!number || *number < rule.min || *number > rule.max)
        return "a number from " + std::to_string(rule.min) + " to " + std::to_string(rule.max);
    to = static_cast<std::uint16_t>(*number);
    return {};
}

std::string take(const Written& written, const FieldRule& rule, std::optional<std::uint16_t>& to) {
    to.reset();
    return text_of(written).empty() ? std::string() : take(written, rule, to.emplace());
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

std::string take_check(const Written& written, std::vector<CheckDefinition>& to) {
    const auto words = words_of(written);
    if (!words) return closed_quotes;
    if (words->empty()) to.clear();
    for (const auto& target : *words) {
        CheckDefinition check;
        check.interval = check_interval;
        const bool is_url = target.find("://") != std::string::npos;
        check.kind = is_url ? CheckKind::http : CheckKind::tcp;
        (is_url ? check.http : check.tcp) = target;
        if (!find_fault(check).empty()) return "a URL or HOST:PORT";
        to.push_back(std::move(check));
    }
    return {};
}

std::string take_repair(const Written& written, std::vector<std::string>& actions) {
    auto expected = take(written, {}, actions);
    const bool are_valid = std::all_of(actions.begin(), actions.end(), is_plain_name);
    return are_valid ? expected : "restart or the name of a command";
}

struct Section {
    bool is_there = false;
    ServiceDefinition service;
    std::vector<std::string> repairs;
};

// Calls visit(key, field) for each field that has an entry in the section.
template <class Visit>
void each_entry(Visit visit) {
    each_field<ServiceDefinition>([&](const auto& field) {
        ServiceDefinition service;
        if constexpr (requires { take({}, field.rule, service.*field.member); }) {
            const auto name = field.keys.toml == "name" ? "Name" : field.keys.consul;
            const auto key = field.keys.toml;
            if (!name.empty() && key != "unit" && key != "enable_tag_override") visit(name, field);
        }
    });
}

// Sets the field of that name. Returns an error message, or nothing.
std::string take(std::string_view key, const Written& written, Section& section) {
    std::vector<std::string_view> known{"Check", "Repair"};
    std::string expected;
    auto& to = section.service;
    bool is_taken = key == "Check" || key == "Repair";
    if (key == "Check") expected = take_check(written, to.checks);
    if (key == "Repair") expected = take_repair(written, section.repairs);
    each_entry([&](std::string_view name, const auto& field) {
        known.push_back(name);
        if (name != key) return;
        is_taken = true;
        expected = take(written, field.rule, to.*field.member);
    });
    if (!is_taken) return "unknown key \"" + std::string(key) + "\"" + suggestion(key, known);
    if (expected.empty()) return {};
    return std::string(key) + "= must be " + expected + ", found " +
           quote_unless_secret(expand_specifiers(written.value, written.unit));
}

std::string escape_specifiers(std::string_view text) {
    std::string result;
    for (const char c : text) result += c == '%' ? "%%" : std::string(1, c);
    return result;
}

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
    for (const auto& value : values)
        text += (text.empty() ? "" : " ") + quote_word(escape_specifiers(value));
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
        write(key, to_value(service.*field.member));
    });
    for (const auto& check : service.checks)
        write(
            "Check",
            quote_word(escape_specifiers(check.kind == CheckKind::http ? check.http : check.tcp)));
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
    mend_addresses(service);
    complete(service);
    if (auto fault = validate(service); !fault.empty())
        return {{}, std::string(unit) + ": " + fault};
    std::vector<RepairRule> repairs;
    for (auto& action : section.repairs) repairs.push_back({service.id, "", std::move(action)});
    return {std::move(service), {}, std::move(repairs)};
}

}  // namespace agent::config
