#include "modules/fleet/jobs/selector.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/decimal.hpp"
#include "coord/base/fallible.hpp"

#include <algorithm>
#include <optional>
#include <sstream>
#include <utility>

namespace agent::jobs {
namespace {

constexpr std::string_view meta_key = "meta.";

std::optional<Term::Key> find_selector_key(std::string_view name) {
    if (name == "host" || name == "node") return Term::Key::host;
    if (name == "service") return Term::Key::service;
    if (name == "tag") return Term::Key::tag;
    if (name == "zone") return Term::Key::zone;
    if (name.starts_with(meta_key) && name != meta_key) return Term::Key::meta;
    return std::nullopt;
}

coord::Fallible add_term_value(Term& term, std::string_view value) {
    if (value.empty()) return coord::failure("a value is missing");
    // Tags and metadata may be any text.
    const bool is_name = term.key == Term::Key::host || term.key == Term::Key::service;
    const bool is_prefix = value.ends_with('*');
    value.remove_suffix(is_prefix ? 1 : 0);
    if (value.starts_with('=') ||
        (is_name && value.find_first_of("*?![]{}|&;=") != std::string_view::npos))
        return coord::failure(
            "use KEY=VALUE, with commas between values, and * only at the end of one");
    if (is_prefix)
        term.prefixes.push_back(term.normalize(value));
    else
        term.values.insert(term.normalize(value));
    return {};
}

coord::Fallible add_terms(Selector& selector, const std::string& word) {
    std::istringstream items(word + ",");
    const auto terms_before = selector.size();
    for (std::string item; std::getline(items, item, ',');) {
        const auto equals = item.find('=');
        const bool has_key = equals != std::string::npos;
        if (has_key || selector.size() == terms_before) {
            auto name = has_key ? item.substr(0, equals) : "host";
            const auto key = find_selector_key(name);
            if (!key) return coord::failure("the keys are service, tag, zone, meta.KEY and host");
            if (selector.size() == terms_max)
                return coord::failure("at most " + std::to_string(terms_max) +
                                      " terms are allowed: list hosts as host1,host2");
            selector.push_back({*key, std::move(name)});
        }
        auto& term = selector.back();
        term.text += (term.text.empty() ? "" : ",") + item;
        auto added = add_term_value(term, std::string_view(item).substr(has_key ? equals + 1 : 0));
        if (added.failed()) return added;
    }
    return {};
}

}  // namespace

std::string Term::normalize(std::string_view value) const {
    return key == Key::zone || key == Key::meta ? std::string(value) : fold_case(value);
}

bool Term::allows(std::string_view value) const {
    const auto normal = normalize(value);
    const auto begins = [&normal](const auto& prefix) { return normal.starts_with(prefix); };
    return values.contains(normal) || std::any_of(prefixes.begin(), prefixes.end(), begins);
}

std::string Term::find_unmatched(const std::set<std::string>& known) const {
    for (const auto& value : values)
        if (!known.contains(value)) return value;
    for (const auto& prefix : prefixes) {
        const auto next = known.lower_bound(prefix);
        if (next == known.end() || !next->starts_with(prefix)) return prefix + "*";
    }
    return {};
}

std::string Term::meta_name() const { return name.substr(meta_key.size()); }

Parsed<Selector> parse_selector(const std::vector<std::string>& words) {
    constexpr std::size_t quoted_bytes_max = 100;
    Selector selector;
    std::size_t values = 0;
    for (const auto& word : words) {
        if (word == "all") continue;
        values += 1 + static_cast<std::size_t>(std::count(word.begin(), word.end(), ','));
        const auto added =
            values > values_max
                ? coord::failure("at most " + std::to_string(values_max) + " values are allowed")
                : add_terms(selector, word);
        if (added.failed())
            return {{},
                    "cannot choose hosts by \"" + valid_utf8(word, quoted_bytes_max) +
                        "\": " + added.why()};
    }
    return {std::move(selector), {}};
}

Parsed<Batch> parse_batch(std::string_view text) {
    constexpr std::int64_t percent = 100;
    const bool is_percent = text.ends_with('%');
    const auto number = net::parse_decimal(text.substr(0, text.size() - (is_percent ? 1 : 0)));
    if (number && *number >= 1 && (!is_percent || *number <= percent))
        return {Batch{*number, is_percent}, {}};
    return {{},
            "the batch must be a number of hosts or a share, such as 3 or 10%, not \"" +
                std::string(text) + "\""};
}

}  // namespace agent::jobs
