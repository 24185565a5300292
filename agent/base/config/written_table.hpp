#pragma once
// Holds the values of a JSON or HCL file as a table that a TableReader can read.
//
// Fed by:  file.cpp, with what translate_services() returns.
// Thread:  any; it lives on the stack of its one user.
// Holds:   blocks with the same key are one table. A key whose value is null is left out.
// Fails:   errors() has each other key that is given twice.

#include "agent/base/config/table_reader.hpp"
#include "agent/base/config/written_value.hpp"

#include <memory>
#include <string>
#include <type_traits>
#include <vector>

namespace agent::config {

class WrittenTable {
public:
    // `value` must have members.
    WrittenTable(const WrittenValue& value, const std::string& file)
        : file_(std::make_shared<const std::string>(file)) {
        fill(root_, value);
    }
    WrittenTable(const WrittenTable&) = delete;
    WrittenTable& operator=(const WrittenTable&) = delete;

    [[nodiscard]] const toml::table& root() const { return root_; }
    [[nodiscard]] const NodePlaces& places() const { return places_; }
    [[nodiscard]] const std::vector<ConfigError>& errors() const { return errors_; }

private:
    // Calls add() with the value, or with the empty array or table for it.
    template <class Add>
    static void begin_node(const WrittenValue& value, Add add) {
        std::visit(
            [&]<class T>(const T& content) {
                if constexpr (std::is_same_v<T, WrittenValue::List>)
                    add(toml::array());
                else if constexpr (std::is_class_v<T> && !std::is_same_v<T, std::string>)
                    add(toml::table());
                else
                    add(content);
            },
            value.value);
    }

    void fill(toml::node& node, const WrittenValue& value) {
        const toml::source_position position{static_cast<toml::source_index>(value.line), 1};
        places_.emplace(&node, toml::source_region{position, position, file_});
        if (const auto* members = value.get_if<WrittenValue::Members>()) {
            for (const auto& member : *members) add_member(*node.as_table(), member);
        } else if (const auto* list = value.get_if<WrittenValue::List>()) {
            auto& array = *node.as_array();
            for (const auto& each : *list) {
                begin_node(each, [&](auto content) { array.push_back(std::move(content)); });
                fill(array.back(), each);
            }
        }
    }

    void add_member(toml::table& table, const WrittenMember& member) {
        const auto& value = member.value;
        if (value.get_if<std::monostate>() != nullptr) return;
        const auto* earlier = table.get(member.key);
        if (earlier == nullptr) {
            begin_node(value, [&](auto content) { table.insert(member.key, std::move(content)); });
        } else if (!earlier->is_table() || value.get_if<WrittenValue::Members>() == nullptr) {
            errors_.push_back({*file_, value.line, "\"" + member.key + "\" is given twice"});
            return;
        }
        fill(*table.get(member.key), value);
    }

    std::shared_ptr<const std::string> file_;
    toml::table root_;
    NodePlaces places_;  // points into root_
    std::vector<ConfigError> errors_;
};

}  // namespace agent::config
