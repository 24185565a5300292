#include "http/server/inputs.hpp"

#include "agent/base/config/json_text.hpp"
#include "agent/base/config/spelling.hpp"
#include "agent/base/model/service.hpp"
#include "http/server/cross_origin.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <vector>

namespace http {
namespace {

std::vector<std::string_view> split_names(std::initializer_list<std::string_view> lists) {
    std::vector<std::string_view> names;
    for (auto list : lists) {
        while (!list.empty()) {
            names.push_back(list.substr(0, list.find(' ')));
            list.remove_prefix(std::min(names.back().size() + 1, list.size()));
        }
    }
    return names;
}

bool has_name(std::string_view list, std::string_view name) {
    const auto names = split_names({list});
    return std::find(names.begin(), names.end(), name) != names.end();
}

std::string find_parameter_fault(const Inputs& inputs, const Request& request) {
    const bool is_read = request.method == "GET" || request.method == "HEAD";
    const auto known = split_names({inputs.values, inputs.flags, inputs.lists});
    std::set<std::string_view> seen;
    for (const auto& [key, value] : request.target.query) {
        if (has_name("token pretty dc", key) || (is_read && key == "stale")) continue;
        if (std::find(known.begin(), known.end(), key) == known.end())
            return "Unknown parameter \"" + shown(key) + "\"" +
                   (known.empty() ? ": this route takes none"
                                  : agent::config::suggestion(shown(key), known));
        // An agent that passes a request on puts its own `wait` first.
        if (!seen.insert(key).second && !has_name(inputs.lists, key) && key != "wait")
            return "The parameter \"" + key + "\" is given more than once";
        if (has_name(inputs.flags, key) && !parse_flag(value))
            return "Invalid value for " + key + ": it must be true or false";
    }
    return {};
}

// Some clients cannot send a PUT without a body, and send an empty object.
bool is_empty_body(std::string_view body) {
    const auto first = body.find_first_not_of(" \t\r\n");
    if (first == std::string_view::npos) return true;
    body = body.substr(first, body.find_last_not_of(" \t\r\n") + 1 - first);
    return body == "{}" || body == "null";
}

// Fields are the same in any case. The names that users give to parameters and files are not.
[[nodiscard]] std::optional<std::string> find_repeated_key(const agent::config::WrittenValue& value,
                                                           bool has_user_names) {
    const auto* members = value.get_if<agent::config::WrittenValue::Members>();
    if (members == nullptr) return std::nullopt;
    std::set<std::string> seen;
    for (const auto& member : *members) {
        const auto key = has_user_names ? member.key : agent::fold_case(member.key);
        if (!seen.insert(key).second) return member.key;
        const bool is_map = !has_user_names && has_name("params files", key);
        if (auto repeated = find_repeated_key(member.value, is_map)) return repeated;
    }
    return std::nullopt;
}

}  // namespace

std::string apply_inputs(const Inputs& inputs, Request& request) {
    if (auto fault = find_parameter_fault(inputs, request); !fault.empty()) return fault;
    if (!inputs.has_body && !is_empty_body(request.body)) {
        const auto known = split_names({inputs.values, inputs.flags, inputs.lists});
        if (known.empty()) return "This route takes no body";
        return "This route takes no body. Its parameters belong in the URL: " +
               agent::config::enumerate(known);
    }
    if (inputs.has_body && !inputs.is_body_opaque) {
        const auto body = agent::config::parse_json(request.body, "");
        const auto* value = std::get_if<agent::config::WrittenValue>(&body);
        if (const auto key = value == nullptr ? std::nullopt : find_repeated_key(*value, false))
            return "The field \"" + shown(*key) + "\" is given more than once";
    }
    std::erase_if(request.target.query, [&](const auto& pair) {
        return has_name(inputs.flags, pair.first) && !parse_flag(pair.second).value_or(true);
    });
    return {};
}

}  // namespace http
