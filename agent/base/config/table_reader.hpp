#pragma once
// Reads one table strictly: unknown keys and wrong types are errors. Several files may each have a
// part of the table: the last one with a key wins, and arrays of tables are joined.
//
// Fed by:  file.cpp, services.cpp, dns.cpp and its parts, which name each key and its type.
// Thread:  any; the reader lives on the stack of its one user.
// Holds:   the tables must outlive their readers, and must have been parsed with the names of their
//          files.
// Fails:   adds a ConfigError with the file and the line of the key. The value keeps its default.

#include "agent/base/config/config.hpp"
#include "agent/base/config/plain_key.hpp"
#include "agent/base/config/spelling.hpp"
#include "agent/base/model/secret_text.hpp"
#include "agent/base/net/short_duration.hpp"

#include <toml++/toml.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace agent::config {

using TableParts = std::vector<const toml::table*>;  // of one table, in the order of their files

// The place of each value that was made from JSON or HCL. Only toml++'s parser can give a node one.
using NodePlaces = std::map<const toml::node*, toml::source_region>;

// Describes a value for an error: `the string "8o"`, `the integer 5`, `a table`.
inline std::string describe(const toml::node& node) {
    switch (node.type()) {
        case toml::node_type::string: {
            const std::string& text = **node.as_string();
            return (may_be_secret(text) ? "" : "the string ") + quote_unless_secret(text);
        }
        case toml::node_type::integer: return "the integer " + std::to_string(**node.as_integer());
        case toml::node_type::boolean: return **node.as_boolean() ? "true" : "false";
        case toml::node_type::floating_point: return "a number with a fraction";
        case toml::node_type::array: return "an array";
        case toml::node_type::table: return "a table";
        default: return "a date or time";
    }
}

// A type of value: its description for errors, and its conversion from TOML.
template <class T>
struct Kind {
    std::string expected;
    std::function<std::optional<T>(const toml::node&)> convert;
};

inline Kind<std::string> text() {
    return {"a string", [](const toml::node& node) { return node.value_exact<std::string>(); }};
}

template <class Accept>
Kind<std::string> text_that(std::string expected, Accept accept) {
    return {std::move(expected), [accept](const toml::node& node) -> std::optional<std::string> {
                auto value = node.value_exact<std::string>();
                return value && accept(*value) ? value : std::nullopt;
            }};
}

// For a file with a secret. Later messages name the path, so the secret itself must not pass.
inline Kind<std::string> path_of_secret() {
    return text_that("the path of a file, not its content", [](const std::string& path) {
        std::error_code missing;
        return !may_be_key(path) || std::filesystem::exists(path, missing);
    });
}

inline Kind<bool> boolean() {
    return {"true or false", [](const toml::node& node) { return node.value_exact<bool>(); }};
}

// True for the second word.
inline Kind<bool> one_of_two(const std::string& first, const std::string& second) {
    return {'"' + first + "\" or \"" + second + '"', [=](const auto& node) -> std::optional<bool> {
                const auto word = node.template value_exact<std::string>();
                if (word != first && word != second) return std::nullopt;
                return word == second;
            }};
}

template <class T>
Kind<T> integer(std::int64_t min, std::int64_t max) {
    auto expected = "an integer from " + std::to_string(min) + " to " + std::to_string(max);
    return {std::move(expected), [min, max](const toml::node& node) -> std::optional<T> {
                const auto value = node.value_exact<std::int64_t>();
                if (!value || *value < min || *value > max) return std::nullopt;
                return static_cast<T>(*value);
            }};
}

template <class T = std::chrono::milliseconds>
Kind<T> duration(std::chrono::milliseconds min, std::chrono::milliseconds max) {
    const auto* const unit = std::is_same_v<T, std::chrono::seconds> ? "in whole seconds " : "";
    auto expected = std::string("a duration ") + unit + "from " + net::short_duration(min) +
                    " to " + net::short_duration(max) + ", as the string \"" +
                    net::short_duration(std::max(min, std::chrono::milliseconds(10'000))) + "\"";
    return {std::move(expected), [min, max](const toml::node& node) -> std::optional<T> {
                const auto written = node.value_exact<std::string>();
                const auto value = written ? net::parse_duration(*written) : std::nullopt;
                if (!value || *value < min || *value > max) return std::nullopt;
                const auto whole = std::chrono::duration_cast<T>(*value);
                return whole == *value ? std::optional(whole) : std::nullopt;
            }};
}

// Each `take` reads one key, if the table has it. finish() reports the keys that were not taken.
class TableReader {
public:
    // `places` is empty if the files are TOML. `errors` and `places` must outlive the reader.
    // With `survey`, every table seems to exist and to be empty, and each plain key is visited. So
    // a key that is taken only if another has some value gets no variable in the environment.
    TableReader(TableParts parts,
                std::string name,
                std::vector<ConfigError>& errors,
                const NodePlaces& places,
                const VisitKey* survey = nullptr)
        : parts_(std::move(parts)),
          name_(std::move(name)),
          errors_(errors),
          places_(places),
          survey_(survey) {}

    template <class T>
    void take(std::string_view key, T& out, const Kind<T>& kind) {
        const auto* node = find(key, kind, Shape::one);
        if (node == nullptr) return;
        if (auto value = convert(key, *node, kind)) out = std::move(*value);
    }

    template <class T>
    void take(std::string_view key, std::optional<T>& out, const Kind<T>& kind) {
        const auto* node = find(key, kind, Shape::one);
        if (node != nullptr) out = convert(key, *node, kind);
    }

    template <class T>
    void take_list(std::string_view key, std::vector<T>& out, const Kind<T>& kind) {
        const auto* node = find(key, kind, Shape::list);
        if (node == nullptr) return;
        if (!node->is_array())
            return mistyped(key, *node, "an array, each element " + kind.expected);
        out = elements(key, *node->as_array(), kind);
    }

    // Reads one value or an array of values.
    template <class T>
    void take_one_or_list(std::string_view key, std::vector<T>& out, const Kind<T>& kind) {
        const auto* node = find(key, kind, Shape::list);
        if (node == nullptr) return;
        if (node->is_array()) {
            out = elements(key, *node->as_array(), kind);
        } else if (auto value = convert(key, *node, kind)) {
            out = {std::move(*value)};
        }
    }

    template <class T>
    void take_map(std::string_view key, std::map<std::string, T>& out, const Kind<T>& kind) {
        for (const auto* part : take_table(key)) {
            for (const auto& [name, node] : *part) {
                const auto full = std::string(key) + "." + std::string(name.str());
                auto value = convert(full, node, kind);
                if (value) out.insert_or_assign(std::string(name.str()), std::move(*value));
            }
        }
    }

    // Returns nothing if the key is missing. Reports a value that is not a table.
    TableParts take_table(std::string_view key) {
        known_.push_back(key);
        if (survey_ != nullptr) return parts_;
        TableParts found;
        for (const auto* part : parts_) {
            const auto* node = part->get(key);
            if (node == nullptr) continue;
            if (!node->is_table()) mistyped(key, *node, "a table");
            if (const auto* table = node->as_table()) found.push_back(table);
        }
        return found;
    }

    // Returns the table of each `[key]`, and the tables of each `[[key]]`.
    std::vector<const toml::table*> take_tables(std::string_view key) {
        known_.push_back(key);
        std::vector<const toml::table*> found;
        for (const auto* part : parts_) {
            if (const auto* node = part->get(key)) add_tables(key, *node, found);
        }
        return found;
    }

    [[nodiscard]] bool has(std::string_view key) const { return get(key) != nullptr; }
    [[nodiscard]] bool is_text(std::string_view key) const {
        return has(key) && get(key)->is_string();
    }

    [[nodiscard]] TableReader inner(TableParts parts, std::string_view key) const {
        return {std::move(parts), full_name(key), errors_, places_, survey_};
    }
    [[nodiscard]] TableReader inner(const toml::table& table, std::string_view key) const {
        return inner(TableParts{&table}, key);
    }

    // Reports an error at `key`, or at the table itself.
    void report(std::string message, std::string_view key = {}) {
        const auto* node = key.empty() ? nullptr : get(key);
        add_error(node != nullptr ? place_of(*node) : place(), std::move(message));
    }

    // Reports that the value of `key` is not as expected. `found` describes that value.
    void report_value(std::string_view key, std::string_view expected, const std::string& found) {
        add_wrong_value(has(key) ? place_of(*get(key)) : place(), key, expected, found);
    }

    void finish() {
        for (const auto* part : parts_) {
            for (const auto& [key, node] : *part) {
                const auto word = key.str();
                if (std::find(known_.begin(), known_.end(), word) != known_.end()) continue;
                const auto where = name_.empty() ? std::string() : " in [" + name_ + "]";
                const bool has_place = key.source().begin.line != 0;
                add_error(has_place ? key.source() : place_of(node),
                          "unknown key \"" + std::string(word) + "\"" + where +
                              suggestion(word, known_))
                    .is_unknown_key = true;
            }
        }
    }

    [[nodiscard]] const toml::source_region& place() const { return place_of(*parts_.front()); }
    [[nodiscard]] std::size_t error_count() const { return errors_.size(); }
    // Adds the name of the service or check to the errors from `first` on, unless the file is TOML:
    // JSON may have everything in one line.
    void name_errors(std::size_t first, const std::string& noun, const std::string& name) {
        if (places_.empty() || name.empty()) return;
        for (auto i = first; i < errors_.size(); ++i)
            errors_[i].message += " (" + noun + " \"" + name + "\")";
    }

private:
    enum class Shape { one, list };

    [[nodiscard]] std::string full_name(std::string_view key) const {
        return name_.empty() ? std::string(key) : name_ + "." + std::string(key);
    }

    [[nodiscard]] const toml::source_region& place_of(const toml::node& node) const {
        const auto found = places_.find(&node);
        return found == places_.end() ? node.source() : found->second;
    }

    [[nodiscard]] const toml::node* get(std::string_view key) const {
        for (auto part = parts_.rbegin(); part != parts_.rend(); ++part) {
            if (const auto* node = (*part)->get(key)) return node;
        }
        return nullptr;
    }

    template <class T>
    const toml::node* find(std::string_view key, const Kind<T>& kind, Shape shape) {
        known_.push_back(key);
        const auto takes_text = [&kind](const std::string& text) {
            return kind.convert(toml::value<std::string>(text)).has_value();
        };
        if (survey_ != nullptr) (*survey_)({full_name(key), shape == Shape::list, takes_text});
        return get(key);
    }

    void add_tables(std::string_view key,
                    const toml::node& node,
                    std::vector<const toml::table*>& found) {
        if (const auto* one = node.as_table()) return found.push_back(one);
        const auto* many = node.as_array();
        if (many == nullptr) mistyped(key, node, "a table, [[" + std::string(key) + "]]");
        for (std::size_t i = 0; many != nullptr && i < many->size(); ++i) {
            const auto& element = *many->get(i);
            if (!element.is_table()) mistyped(key, element, "made of tables");
            if (const auto* table = element.as_table()) found.push_back(table);
        }
    }

    void mistyped(std::string_view key, const toml::node& node, const std::string& expected) {
        const bool is_hidden = may_hold_secret(key) && (node.is_string() || node.is_integer());
        const auto* const type = node.is_string() ? "a string" : "an integer";
        add_wrong_value(place_of(node), key, expected, is_hidden ? type : describe(node));
    }

    void add_wrong_value(const toml::source_region& place,
                         std::string_view key,
                         std::string_view expected,
                         const std::string& found) {
        auto& error =
            add_error(place, "\"" + std::string(key) + "\" must be " + std::string(expected));
        error.value_at = error.message.size();
        error.message += ", found " + found;
    }

    ConfigError& add_error(const toml::source_region& place, std::string message) {
        errors_.push_back({*place.path, place.begin.line, std::move(message)});
        return errors_.back();
    }

    template <class T>
    std::optional<T> convert(std::string_view key, const toml::node& node, const Kind<T>& kind) {
        auto value = kind.convert(node);
        if (!value) mistyped(key, node, kind.expected);
        return value;
    }

    template <class T>
    std::vector<T> elements(std::string_view key, const toml::array& array, const Kind<T>& kind) {
        std::vector<T> found;
        for (const auto& element : array) {
            if (auto value = convert(key, element, kind)) found.push_back(std::move(*value));
        }
        return found;
    }

    TableParts parts_;
    std::string name_;
    std::vector<ConfigError>& errors_;
    const NodePlaces& places_;
    const VisitKey* survey_;
    std::vector<std::string_view> known_;
};

// Reports ids that are declared twice, with the place of the first.
class DeclaredIds {
public:
    explicit DeclaredIds(std::string noun) : noun_(std::move(noun)) {}

    void declare(const std::string& id, TableReader& at) {
        const auto [first, is_new] = places_.emplace(id, at.place());
        if (is_new || id.empty()) return;
        const auto& path = first->second.path;
        const bool is_here = *path == *at.place().path;
        at.report("duplicate " + noun_ + " id \"" + id + "\": first declared in " +
                  (is_here ? "line " : *path + ":") + std::to_string(first->second.begin.line));
    }

private:
    std::string noun_;
    std::map<std::string, toml::source_region> places_;
};

// Reads the table `key`, if it exists.
template <class Section, class Read>
void read_section(TableReader& in, std::string_view key, Section& section, Read read) {
    auto parts = in.take_table(key);
    if (parts.empty()) return;
    auto reader = in.inner(std::move(parts), key);
    read(reader, section);
}

}  // namespace agent::config
