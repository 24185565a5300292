#include "agent/base/config/json_text.hpp"

#include <boost/json/basic_parser_impl.hpp>

#include <algorithm>
#include <utility>

namespace agent::config {
namespace {

namespace json = boost::json;
using json::error_code;

// Builds the value while the parser reads it line by line.
struct Builder {
    static constexpr std::size_t max_object_size = 1U << 30U;
    static constexpr std::size_t max_array_size = 1U << 30U;
    static constexpr std::size_t max_key_size = 1U << 30U;
    static constexpr std::size_t max_string_size = 1U << 30U;

    std::size_t line = 1;
    WrittenValue root;

    // The open lists and objects, the innermost last.
    std::vector<WrittenValue> open = {};
    std::vector<std::string> keys = {};
    std::string text = {};

    bool add(decltype(WrittenValue::value) value) { return add({std::move(value), line}); }
    bool add(WrittenValue value) {
        if (open.empty()) {
            root = std::move(value);
        } else if (auto* list = std::get_if<WrittenValue::List>(&open.back().value)) {
            list->push_back(std::move(value));
        } else {
            auto& members = std::get<WrittenValue::Members>(open.back().value);
            members.push_back({std::move(keys.back()), std::move(value)});
            keys.pop_back();
        }
        return true;
    }
    template <class Container>
    bool begin() {
        open.push_back({Container(), line});
        return true;
    }
    bool end() {
        auto value = std::move(open.back());
        open.pop_back();
        return add(std::move(value));
    }
    bool append(json::string_view part) {
        text.append(part.data(), part.size());
        return true;
    }

    static bool on_document_begin(const error_code&) { return true; }
    static bool on_document_end(const error_code&) { return true; }
    bool on_object_begin(const error_code&) { return begin<WrittenValue::Members>(); }
    bool on_object_end(std::size_t, const error_code&) { return end(); }
    bool on_array_begin(const error_code&) { return begin<WrittenValue::List>(); }
    bool on_array_end(std::size_t, const error_code&) { return end(); }
    bool on_key_part(json::string_view part, std::size_t, const error_code&) {
        return append(part);
    }
    bool on_key(json::string_view part, std::size_t, const error_code&) {
        append(part);
        keys.push_back(std::exchange(text, {}));
        return true;
    }
    bool on_string_part(json::string_view part, std::size_t, const error_code&) {
        return append(part);
    }
    bool on_string(json::string_view part, std::size_t, const error_code&) {
        append(part);
        return add(std::exchange(text, {}));
    }
    static bool on_number_part(json::string_view, const error_code&) { return true; }
    bool on_int64(std::int64_t number, json::string_view, const error_code&) { return add(number); }
    bool on_uint64(std::uint64_t number, json::string_view, const error_code&) {
        return add(static_cast<double>(number));
    }
    bool on_double(double number, json::string_view, const error_code&) { return add(number); }
    bool on_bool(bool value, const error_code&) { return add(value); }
    bool on_null(const error_code&) { return add(std::monostate()); }
    static bool on_comment_part(json::string_view, const error_code&) { return true; }
    static bool on_comment(json::string_view, const error_code&) { return true; }
};

constexpr std::string_view json_spaces = " \t\r\n";

// Returns the place of the last character before `end` that is not a space.
std::size_t last_before(std::string_view text, std::size_t end) {
    return end == 0 ? text.npos : text.find_last_not_of(json_spaces, end - 1);
}

// Returns the error at `at`. Moves `at` back to a superfluous comma.
std::string cause_of(std::string_view text, std::size_t& at, const error_code& error) {
    at = std::min(text.find_first_not_of(json_spaces, at), text.size());
    if (error == json::error::extra_data) return "unexpected text after the JSON value";
    if (error == json::error::incomplete) at = text.size();
    if (at == text.size()) return "the file ends too early: a bracket or a quote is not closed";
    const char found = text[at];
    const auto before = last_before(text, at);
    const char last = before == text.npos ? '\0' : text[before];
    const bool is_end = found == '}' || found == ']' || found == ',';
    if (last == ',' && is_end) {
        at = before;
        return "unexpected comma";
    }
    const std::string_view values = "\"}]";
    const bool is_after_value =
        values.find(last) != values.npos || (last >= '0' && last <= '9') || last == 'e';
    if (is_after_value && (found == '"' || found == '{' || found == '['))
        return "a comma or a colon is missing before this";
    if (found == '\'' || text.substr(at).starts_with("\xe2\x80"))
        return "strings and keys need double quotes (\")";
    return error.message();
}

ConfigError error_in(std::string_view text, std::size_t at, std::string cause, std::string file) {
    const auto before = text.substr(0, at);
    const auto line = std::count(before.begin(), before.end(), '\n') + 1;
    const auto column = at - (before.rfind('\n') + 1) + 1;
    return {std::move(file),
            static_cast<std::size_t>(line),
            "column " + std::to_string(column) + ": " + std::move(cause)};
}

}  // namespace

Configured<WrittenValue> parse_json(std::string_view text, const std::string& file) {
    json::parse_options options;
    options.max_depth = written_depth_max;
    options.allow_comments = true;
    json::basic_parser<Builder> parser(options);
    error_code error;
    std::size_t at = 0;
    while (at < text.size() && !error) {
        const auto end = std::min(text.find('\n', at), text.size() - 1);
        const auto line = text.substr(at, end + 1 - at);
        const bool has_more = at + line.size() < text.size();
        const auto read = parser.write_some(has_more, line.data(), line.size(), error);
        if (!error && read < line.size()) error = json::error::extra_data;
        at += read;
        ++parser.handler().line;
    }
    // Boost 1.81 reports no error for some comments that are not closed.
    const bool is_open = !parser.handler().open.empty() || !parser.handler().keys.empty();
    if (text.empty() || (!error && is_open)) error = json::error::incomplete;
    if (!error) return std::move(parser.handler().root);
    auto cause = cause_of(text, at, error);
    return std::vector<ConfigError>{error_in(text, at, std::move(cause), file)};
}

}  // namespace agent::config
