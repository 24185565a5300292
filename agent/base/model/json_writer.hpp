#pragma once
// Writes the JSON of znodes and of saved registrations as text, without building a tree.
//
// Fed by:  record_json, registry/local_service.
// Thread:  any; it lives on the stack of its one user.
// Holds:   the text is what fields_json() and boost::json::serialize() give for Keys::znode. It is
//          valid UTF-8, whatever bytes a string contains.

#include "agent/base/model/field_json.hpp"

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <type_traits>

namespace agent {

// Begins with an open object.
class JsonWriter {
public:
    JsonWriter();

    template <class T>
    void put(std::string_view key, const T& value) {
        put_key(key);
        put_value(value);
    }
    template <class Noun>
    void put_fields(const Noun& noun,
                    Defaults defaults = Defaults::left_out,
                    std::string_view except = {}) {
        static const Noun blank;
        each_field<Noun>([&](const auto& field) {
            const auto key = field.keys.znode;
            const auto& value = noun.*field.member;
            const bool may_omit = defaults == Defaults::left_out || field.rule.optional;
            if (key.empty() || (may_omit && value == blank.*field.member) || key == except) return;
            put(key, value);
        });
    }
    // A value, an object or a list must follow.
    void put_key(std::string_view key);
    void open(char bracket);
    void close(char bracket) { text_ += bracket; }
    // Closes the outer object, and returns the text.
    std::string finish();

private:
    void separate();
    void put_word(std::string_view word);
    void put_text(std::string_view text);

    template <class T>
    void put_value(const T& value) {
        if constexpr (std::is_null_pointer_v<T>) {
            put_word("null");
        } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
            put_text(value);
        } else if constexpr (std::is_same_v<T, bool>) {
            put_word(value ? "true" : "false");
        } else if constexpr (std::is_integral_v<T>) {
            put_word(std::to_string(value));
        } else if constexpr (std::is_same_v<T, std::chrono::milliseconds>) {
            put_text(net::format_duration(value));
        } else if constexpr (std::is_same_v<T, Health>) {
            put_text(format(value));
        } else if constexpr (requires { value.has_value(); }) {
            value ? put_value(*value) : put_word("null");
        } else if constexpr (has_fields<T>) {
            open('{');
            put_fields(value, Defaults::written);
            close('}');
        } else if constexpr (requires { typename T::mapped_type; }) {
            open('{');
            for (const auto& [key, each] : value) put(key, each);
            close('}');
        } else if constexpr (std::is_same_v<T, HeaderFields::value_type>) {
            open('[');
            put_text(value.first);
            put_text(value.second);
            close(']');
        } else {
            open('[');
            for (const auto& each : value) put_value(each);
            close(']');
        }
    }

    std::string text_;
};

}  // namespace agent
