#include "agent/discovery/registry/drained.hpp"

#include "agent/base/model/record_json.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <functional>
#include <utility>

namespace agent::registry {
namespace {

namespace json = boost::json;

void read_services(const json::value& services, std::string& error, Drained& to) {
    const JsonReader in(services, error);
    if (!services.is_object()) return;
    for (const auto& [key, ignored] : services.get_object()) {
        const auto id = read_component(key);
        if (!id || id->empty()) return in.wrong(key, "an id, escaped as in a path");
        to.set(*id, read_limited_drain(in, key));
    }
}

// Returns an upper bound for the length of encode(), without encoding.
std::size_t encoded_bytes_max(const Drained& drained) {
    constexpr std::size_t fields = 100;  // names, numbers and punctuation
    constexpr std::size_t escaped = 6;   // "\u001f"
    std::size_t bytes = fields;
    if (drained.host)
        bytes += escaped * (drained.host->reason.size() + drained.host->by.size()) + fields;
    for (const auto& [id, drain] : drained.services)
        bytes += escaped * (id.size() + drain.reason.size() + drain.by.size()) + fields;
    return bytes;
}

// Visits the services that differ, by id. `a` or `b` is null if that list lacks the service.
void compare(
    const std::map<std::string, Drain>& first,
    const std::map<std::string, Drain>& second,
    const std::function<void(const std::string& id, const Drain* a, const Drain* b)>& visit) {
    auto a = first.begin();
    auto b = second.begin();
    while (a != first.end() || b != second.end()) {
        const int order = a == first.end()    ? 1
                          : b == second.end() ? -1
                                              : a->first.compare(b->first);
        const auto* in_a = order <= 0 ? &a->second : nullptr;
        const auto* in_b = order >= 0 ? &b->second : nullptr;
        if (in_a == nullptr || in_b == nullptr || *in_a != *in_b)
            visit(order <= 0 ? a->first : b->first, in_a, in_b);
        if (order <= 0) ++a;
        if (order >= 0) ++b;
    }
}

}  // namespace

std::optional<Drain> Drained::find(const std::string& service_id) const {
    if (service_id.empty()) return host;
    const auto found = services.find(service_id);
    return found == services.end() ? std::nullopt : std::optional(found->second);
}

void Drained::set(const std::string& service_id, std::optional<Drain> drain) {
    if (service_id.empty())
        host = std::move(drain);
    else if (drain)
        services.insert_or_assign(service_id, std::move(*drain));
    else
        services.erase(service_id);
}

std::optional<std::int64_t> Drained::next_end() const {
    std::optional<std::int64_t> next;
    const auto take = [&](const Drain& drain) {
        if (drain.until_ms != 0) next = std::min(next.value_or(drain.until_ms), drain.until_ms);
    };
    if (host) take(*host);
    for (const auto& [id, drain] : services) take(drain);
    return next;
}

std::vector<std::string> Drained::differences(const Drained& other) const {
    std::vector<std::string> ids;
    compare(services, other.services, [&](const auto& id, const auto*, const auto*) {
        ids.push_back(id);
    });
    return ids;
}

bool Drained::become(const Drained& other) {
    const bool is_host_changed = host != other.host;
    if (is_host_changed) host = other.host;
    const auto changed = differences(other);
    for (const auto& id : changed) set(id, other.find(id));
    return is_host_changed || !changed.empty();
}

void DrainChange::set(const std::string& service_id, std::optional<Drain> drain) {
    before.set(service_id, drain ? std::nullopt : std::optional(Drain()));
    after.set(service_id, std::move(drain));
}

std::vector<std::string> DrainChange::changed() const {
    auto ids = before.differences(after);
    if (before.host != after.host) ids.emplace_back();
    return ids;
}

void DrainChange::apply(Drained& to) const {
    for (const auto& id : changed()) to.set(id, after.find(id));
}

std::optional<Drain> read_limited_drain(const JsonReader& in, std::string_view key) {
    auto drain = read_drain(in, key);
    if (drain && drain->reason.size() > reason_bytes_max) in.wrong(key, "shorter: its reason");
    if (drain && drain->by.size() > reason_bytes_max) in.wrong(key, "shorter: its author");
    return drain;
}

std::string encode(const Drained& drained) {
    std::string text = "{";
    if (drained.host) text += "\"host\":" + json::serialize(to_json(*drained.host));
    if (drained.host && !drained.services.empty()) text += ',';
    if (!drained.services.empty()) text += "\"services\":{";
    const Drain* last = nullptr;
    std::string text_of_last;  // In a long list, most are equal.
    for (const auto& [id, drain] : drained.services) {
        if (last == nullptr || drain != *last) text_of_last = json::serialize(to_json(drain));
        if (last != nullptr) text += ',';
        last = &drain;
        const auto key = escape_component(id);
        if (key.find_first_of("\"\\") == std::string::npos)
            text.append("\"").append(key).append("\"");
        else
            text += json::serialize(key);
        text += ':';
        text += text_of_last;
    }
    return text += drained.services.empty() ? "}" : "}}";
}

Parsed<Drained> decode_drained(std::string_view text) {
    if (text.size() > drained_bytes_max) return {std::nullopt, "too long"};
    boost::system::error_code malformed;
    const auto value = json::parse(text, malformed);
    if (malformed) return {std::nullopt, "not JSON: " + malformed.message()};
    std::string error;
    const JsonReader in(value, error);
    Drained drained;
    drained.host = read_limited_drain(in, "host");
    if (const auto* services = in.find("services")) read_services(*services, error, drained);
    if (!error.empty()) return {std::nullopt, std::move(error)};
    // Our own encoding may be longer, and must still be readable at the next start.
    if (encoded_bytes_max(drained) > drained_bytes_max &&
        encode(drained).size() > drained_bytes_max)
        return {std::nullopt, "too long"};
    return {std::move(drained), {}};
}

std::string drained_path(std::string_view node) {
    std::string path(drained_root);
    return path.append("/").append(escape_component(node));
}

}  // namespace agent::registry
