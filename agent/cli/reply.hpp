#pragma once
// Reads the JSON of the agent's replies, field by field.
//
// Fed by:  every command that reads a reply, with the result of ApiClient.
// Thread:  any; pure functions.
// Fails:   ApiFailure if there is no reply, or if it is not one that a Roster agent sends.

#include "agent/base/model/field_reader.hpp"
#include "agent/cli/api_client.hpp"

#include <boost/json.hpp>

#include <map>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace agent::cli {

ApiFailure unexpected_reply(const std::string& why);

// In these functions, `read` makes a value of a JSON object, which it gets as a JsonReader.
template <class Read>
using ReadBy = std::invoke_result_t<Read&, const JsonReader&>;

// The objects in the list `key`.
template <class Read>
std::vector<ReadBy<Read>> read_list(const JsonReader& in, std::string_view key, Read read) {
    std::vector<ReadBy<Read>> all;
    for (const auto& one : in.list(key)) all.push_back(read(JsonReader(one, in.error())));
    return all;
}

// The object `key`; what `read` makes of an empty one if there is none.
template <class Read>
ReadBy<Read> read_inner(const JsonReader& in, std::string_view key, Read read) {
    static const boost::json::value none = boost::json::object();
    const auto* found = in.find(key);
    return read(JsonReader(found == nullptr ? none : *found, in.error()));
}

std::vector<std::string> read_texts(const JsonReader& in, std::string_view key);

// Makes it an error if the field is missing.
void require(const JsonReader& in, std::string_view key);

// Returns {"list": …} with the parsed text.
boost::json::value parse_list(std::string_view text, std::string& error);

// For a text that is a list of objects.
template <class Read>
Parsed<std::vector<ReadBy<Read>>> decode_list(std::string_view text, Read read) {
    std::string error;
    const auto value = parse_list(text, error);
    auto all = read_list(JsonReader(value, error), "list", read);
    if (!error.empty()) return {std::nullopt, std::move(error)};
    return {std::move(all), {}};
}

// For a reply that is one object.
template <class Read>
std::variant<ReadBy<Read>, ApiFailure> read_object(const ApiResult& result, Read read) {
    if (const auto* failure = std::get_if<ApiFailure>(&result)) return *failure;
    auto parsed = decode_json<ReadBy<Read>>(std::get<net::HttpReply>(result).body, read);
    if (!parsed.value) return unexpected_reply(parsed.error);
    return std::move(*parsed.value);
}

// For a reply that is a list of objects.
template <class Read>
std::variant<std::vector<ReadBy<Read>>, ApiFailure> read_objects(const ApiResult& result,
                                                                 Read read) {
    if (const auto* failure = std::get_if<ApiFailure>(&result)) return *failure;
    auto parsed = decode_list(std::get<net::HttpReply>(result).body, read);
    if (!parsed.value) return unexpected_reply(parsed.error);
    return std::move(*parsed.value);
}

// For a reply that is an object with a member for each id or name.
std::variant<std::map<std::string, boost::json::value>, ApiFailure>
read_members(const ApiResult& result);

// For a reply that is a list of strings.
std::variant<std::vector<std::string>, ApiFailure> read_names(const ApiResult& result);

// Prints the reply as the agent wrote it, for --json.
int print_json(const Console& console, const ApiResult& result);

}  // namespace agent::cli
