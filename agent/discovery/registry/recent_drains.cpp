#include "agent/discovery/registry/recent_drains.hpp"

#include "agent/base/model/record_json.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <utility>

namespace agent::registry {
namespace {

namespace json = boost::json;

std::string apply_line(std::string_view line, Drained& to, std::vector<std::string>& changed) {
    boost::system::error_code malformed;
    const auto value = json::parse(line, malformed);
    if (malformed) return "not JSON: " + malformed.message();
    if (!value.is_object() || value.get_object().size() != 1) return "not a change of one service";
    const auto& change = *value.get_object().begin();
    std::string error;
    const JsonReader in(value, error);
    const auto id = read_component(change.key());
    if (!id || id->empty()) in.wrong(change.key(), "an id, escaped as in a path");
    std::optional<TimedDrain> drain;
    if (!change.value().is_null()) drain = read_limited_drain(in, change.key());
    if (!error.empty()) return error;
    to.set(*id, std::move(drain));
    changed.push_back(*id);
    return error;
}

}  // namespace

std::string encode_recent(const std::string& service_id, const std::optional<TimedDrain>& drain) {
    return "{" + json::serialize(escape_component(service_id)) + ":" +
           (drain ? encode(*drain) : "null") + "}";
}

std::string apply_recent(std::string_view lines, Drained& to, std::vector<std::string>& changed) {
    std::string first_error;
    while (!lines.empty()) {
        const auto line = lines.substr(0, lines.find('\n'));
        lines.remove_prefix(std::min(line.size() + 1, lines.size()));
        auto error = apply_line(line, to, changed);
        if (first_error.empty()) first_error = std::move(error);
    }
    return first_error;
}

std::string recent_path(std::string_view list_path) {
    return std::string(list_path).append("/recent");
}

}  // namespace agent::registry
