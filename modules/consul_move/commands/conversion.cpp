// Tested by: tests/system/import_files_test.py
#include "modules/consul_move/commands/conversion.hpp"

#include "agent/base/config/config_error.hpp"
#include "agent/base/config/written_value.hpp"
#include "coord/base/encoding.hpp"

#include <boost/json/serialize.hpp>
#include <boost/json/string_view.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace agent::cli::consul_move {
namespace {

// TOML has the escapes of JSON, but also needs one for DEL.
std::string write_toml_string(std::string_view text) {
    return coord::printable(boost::json::serialize(boost::json::string_view(text)));
}

}  // namespace

void Conversion::note(const KeyOrigin& origin, std::string_view text) {
    const auto key = origin.key.empty() ? "" : origin.key + ": ";
    remarks.push_back({origin.file, origin.line, key + std::string(text)});
}

void Conversion::lose(const KeyOrigin& origin, std::string_view why) {
    note(origin, "NOT CONVERTED: " + std::string(why));
    ++losses;
}

std::string write_toml_key(std::string_view key) {
    const auto is_bare = [](char c) { return coord::is_unreserved(c) && c != '.' && c != '~'; };
    return !key.empty() && std::ranges::all_of(key, is_bare) ? std::string(key)
                                                             : write_toml_string(key);
}

std::string write_toml_value(const config::WrittenValue& value) {
    if (const auto* text = value.get_if<std::string>()) return write_toml_string(*text);
    if (const auto* truth = value.get_if<bool>()) return *truth ? "true" : "false";
    if (const auto* number = value.get_if<std::int64_t>()) return std::to_string(*number);
    if (const auto* number = value.get_if<double>()) return std::to_string(*number);
    std::string all;
    const auto add = [&](const std::string& one) { all += (all.empty() ? "" : ", ") + one; };
    if (const auto* list = value.get_if<config::WrittenValue::List>()) {
        for (const auto& element : *list) add(write_toml_value(element));
        return "[" + all + "]";
    }
    if (const auto* members = value.get_if<config::WrittenValue::Members>()) {
        for (const auto& member : *members)
            if (member.value.get_if<std::monostate>() == nullptr)
                add(write_toml_key(member.key) + " = " + write_toml_value(member.value));
    }
    return all.empty() ? "{}" : "{ " + all + " }";
}

std::string join_draft(const std::vector<DraftLine>& lines) {
    std::string text;
    for (const auto& line : lines) text.append(line.text).append("\n");
    return text;
}

}  // namespace agent::cli::consul_move
