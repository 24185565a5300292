#pragma once
// Writes nouns as JSON objects, field by field.
//
// Fed by:  record_json (znodes and saved registrations), the HTTP API, the command line.
// Thread:  any; pure functions.
// Holds:   the result is valid UTF-8, whatever bytes a string contains.

#include "agent/base/model/fields.hpp"

#include <boost/json.hpp>

#include <type_traits>

namespace agent {

// Replaces each invalid byte by U+FFFD, as Go does. Truncates the text between characters.
std::string valid_utf8(std::string_view text,
                       std::size_t bytes_max = std::numeric_limits<std::size_t>::max());

enum class Defaults { left_out, written };

template <class Noun>
boost::json::object
fields_json(const Noun& noun, Form form, Defaults defaults = Defaults::left_out);

template <class T>
boost::json::value value_json(const T& value, Form form);

template <class T>
boost::json::array list_json(const std::vector<T>& list, Form form) {
    boost::json::array out;
    for (const auto& each : list) out.push_back(value_json(each, form));
    return out;
}

template <class T>
boost::json::value value_json(const T& value, Form form) {
    if constexpr (has_fields<T>) {
        return fields_json(value, form, Defaults::written);
    } else if constexpr (std::is_same_v<T, std::string>) {
        return boost::json::value(valid_utf8(value));
    } else if constexpr (std::is_arithmetic_v<T>) {
        return value;
    } else if constexpr (std::is_same_v<T, std::chrono::milliseconds>) {
        return boost::json::value(net::format_duration(value));
    } else if constexpr (std::is_same_v<T, Health>) {
        return boost::json::value(format(value));
    } else if constexpr (Worded<T>) {
        return boost::json::value(words(value).at(static_cast<std::size_t>(value)));
    } else if constexpr (requires { value.has_value(); }) {
        return value ? value_json(*value, form) : nullptr;
    } else if constexpr (std::is_same_v<T, HeaderFields::value_type>) {
        return boost::json::array{valid_utf8(value.first), valid_utf8(value.second)};
    } else if constexpr (std::is_same_v<T, HeaderFields>) {
        if (form == &Keys::znode) return list_json(value, form);
        boost::json::object out;
        for (const auto& [name, text] : value) {
            auto& texts = out.emplace(valid_utf8(name), boost::json::array()).first->value();
            texts.as_array().emplace_back(valid_utf8(text));
        }
        return out;
    } else if constexpr (requires { typename T::mapped_type; }) {
        boost::json::object out;
        for (const auto& [key, each] : value) out[valid_utf8(key)] = value_json(each, form);
        return out;
    } else {
        return list_json(value, form);
    }
}

template <class Noun>
boost::json::object fields_json(const Noun& noun, Form form, Defaults defaults) {
    static const Noun blank;
    boost::json::object out;
    each_field<Noun>([&](const auto& field) {
        const auto key = field.keys.*form;
        const auto& value = noun.*field.member;
        const bool is_default = value == blank.*field.member;
        const bool is_left_out = defaults == Defaults::left_out || field.rule.optional;
        if (key.empty() || (is_default && is_left_out)) return;
        out[key] = value_json(value, form);
    });
    return out;
}

// A service as in Consul's API, without its checks.
boost::json::object consul_json(const ServiceDefinition& service,
                                Defaults defaults = Defaults::left_out);

}  // namespace agent
