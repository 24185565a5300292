#include "agent/discovery/sources/labels.hpp"

#include "agent/base/config/spelling.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/base/net/endpoint.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace agent::sources {
namespace {

constexpr std::size_t shown_label_bytes_max = 80;

}  // namespace

std::string find_label(const Labels& labels, const std::string& key) {
    const auto found = labels.find(key);
    return found == labels.end() ? std::string() : found->second;
}

bool is_roster_label(std::string_view key) {
    constexpr std::string_view name = "roster.name";
    if (fold_case(key.substr(0, 7)) == "roster.") return true;
    return key.size() <= name.size() + 1 && config::edit_distance(key, name) <= 1;
}

std::vector<std::string> split_list(std::string_view text, char separator) {
    std::vector<std::string> words(1);
    for (const char c : text) {
        if (c != separator)
            words.back() += c;
        else if (words.back().ends_with('\\'))
            words.back().back() = c;
        else
            words.emplace_back();
    }
    for (auto& word : words) {
        word.erase(0, word.find_first_not_of(" \t\r\n"));
        word.erase(word.find_last_not_of(" \t\r\n") + 1);
    }
    std::erase(words, "");
    return words;
}

std::string
name_wrong_label(std::string_view key, std::string_view expected, std::string_view found) {
    return fmt::format(
        "label {} must be {}, found \"{}\"", key, expected, found.substr(0, shown_label_bytes_max));
}

std::string read_labels(const Labels& labels,
                        std::vector<std::string_view> others,
                        char tag_separator,
                        ServiceDefinition& service) {
    constexpr std::string_view meta = "roster.meta.";
    auto known = std::move(others);
    known.insert(known.end(), {"roster.name", "roster.tags", "roster.expect", "roster.meta.KEY"});
    for (const auto& [key, value] : labels) {
        if (key.starts_with(meta)) {
            if (key.find('.', meta.size()) != std::string::npos)
                return "label " + key.substr(0, shown_label_bytes_max) +
                       " has a dot in its key: use - or _";
            service.meta[key.substr(meta.size())] = value;
        } else if (is_roster_label(key) && std::ranges::find(known, key) == known.end()) {
            const auto shown = key.substr(0, shown_label_bytes_max);
            return "unknown label " + shown + config::suggestion(shown, known);
        }
    }
    if (const auto name = find_label(labels, "roster.name"); !name.empty()) {
        if (!net::is_domain(name)) return name_wrong_label("roster.name", "a name for DNS", name);
        service.name = name;
    }
    service.tags = split_list(find_label(labels, "roster.tags"), tag_separator);
    if (const auto expect = find_label(labels, "roster.expect"); !expect.empty()) {
        const auto number = net::parse_decimal(expect);
        if (!number || *number < 0 || *number > UINT16_MAX)
            return name_wrong_label("roster.expect", "a number from 0 to 65535", expect);
        service.expect = static_cast<std::uint16_t>(*number);
    }
    return {};
}

void add_first_problems(Problems& to, Problems many, std::string_view noun) {
    constexpr std::size_t named_max = 8;
    std::ranges::sort(
        many, {}, [](const Problem& one) { return std::tie(one.severity, one.about); });
    if (many.size() > named_max + 1) {
        const auto& next = many[named_max];
        many[named_max] = {
            .name = next.name,
            .text = fmt::format("{} more {} need attention", many.size() - named_max, noun),
            .severity = next.severity,
            .about = "other " + std::string(noun)};
        many.resize(named_max + 1);
    }
    add_problems(to, many);
}

}  // namespace agent::sources
