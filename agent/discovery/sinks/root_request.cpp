#include "agent/discovery/sinks/root_request.hpp"

#include <boost/json.hpp>

namespace agent::sinks {
namespace {

namespace json = boost::json;

std::optional<json::object> parse_object(std::string_view text) {
    boost::system::error_code malformed;
    auto value = json::parse(text, malformed);
    if (malformed || !value.is_object()) return std::nullopt;
    return std::move(value.get_object());
}

}  // namespace

std::string encode(const RootRequest& request) {
    auto object = request.set ? to_json(*request.set) : json::object();
    object["sink"] = request.sink;
    return json::serialize(object);
}

std::optional<RootRequest> parse_root_request(std::string_view line) {
    const auto object = parse_object(line);
    const auto* name = object ? object->if_contains("sink") : nullptr;
    if (name == nullptr || !name->is_string()) return std::nullopt;
    RootRequest request{std::string(name->get_string()), {}};
    if (!object->contains("services")) return request;
    request.set = parse_desired_set(*object);
    return request.set ? std::optional(std::move(request)) : std::nullopt;
}

std::string encode(const Outcome& outcome) {
    return json::serialize(json::object{{"error", outcome.result.why()},
                                        {"overwrote", outcome.overwrote},
                                        {"is_old_served", outcome.is_old_served},
                                        {"is_confirmed", outcome.is_confirmed},
                                        {"is_stopped", outcome.is_stopped},
                                        {"note", outcome.note}});
}

std::optional<Outcome> parse_outcome(std::string_view text) {
    const auto object = parse_object(text);
    const auto* error = object ? object->if_contains("error") : nullptr;
    if (error == nullptr || !error->is_string()) return std::nullopt;
    const auto is_true = [&](std::string_view key) {
        const auto* found = object->if_contains(key);
        return found != nullptr && found->is_bool() && found->get_bool();
    };
    const auto* note = object->if_contains("note");
    const std::string why(error->get_string());
    return Outcome{.result = why.empty() ? coord::Fallible() : coord::failure(why),
                   .overwrote = is_true("overwrote"),
                   .is_old_served = is_true("is_old_served"),
                   .is_confirmed = is_true("is_confirmed"),
                   .note = note != nullptr && note->is_string() ? std::string(note->get_string())
                                                                : std::string(),
                   .is_stopped = is_true("is_stopped")};
}

}  // namespace agent::sinks
