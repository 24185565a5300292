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
    constexpr std::size_t fields = 200;  // names, numbers and punctuation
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
    const std::map<std::string, TimedDrain>& first,
    const std::map<std::string, TimedDrain>& second,
    const std::function<void(const std::string& id, const TimedDrain* a, const TimedDrain* b)>&
        visit) {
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

std::optional<TimedDrain> Drained::find(const std::string& service_id) const {
    if (service_id.empty()) return host;
    const auto found = services.find(service_id);
    return found == services.end() ? std::nullopt : std::optional(found->second);
}

void Drained::set(const std::string& service_id, std::optional<TimedDrain> drain) {
    if (service_id.empty())
        host = std::move(drain);
    else if (drain)
        services.insert_or_assign(service_id, std::move(*drain));
    else
        services.erase(service_id);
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

void DrainChange::set(const std::string& service_id, std::optional<TimedDrain> drain) {
    before.set(service_id, drain ? std::nullopt : std::optional(TimedDrain()));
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

void DrainChange::count_down(std::chrono::milliseconds passed) {
    for (const auto& id : changed()) {
        auto drain = after.find(id);
        if (!drain || drain->deadline.lasts_ms == 0 || drain->deadline.at) continue;
        auto& lasts_ms = drain->deadline.lasts_ms;
        lasts_ms = std::max<std::int64_t>(lasts_ms - passed.count(), 1);
        after.set(id, std::move(drain));
    }
}

std::optional<TimedDrain> read_limited_drain(const JsonReader& in, std::string_view key) {
    auto drain = read_drain(in, key);
    if (!drain) return std::nullopt;
    if (drain->reason.size() > reason_bytes_max) in.wrong(key, "shorter: its reason");
    if (drain->by.size() > reason_bytes_max) in.wrong(key, "shorter: its author");
    return TimedDrain(std::move(*drain), in.inner(key).get<Deadline>(deadline_key));
}

std::string encode(const TimedDrain& drain) {
    return with_deadline(json::serialize(to_json(drain)), drain.deadline);
}

std::string encode(const Drained& drained) {
    std::string text = "{";
    if (drained.host) text += "\"host\":" + encode(*drained.host);
    if (drained.host && !drained.services.empty()) text += ',';
    if (!drained.services.empty()) text += "\"services\":{";
    const TimedDrain* last = nullptr;
    std::string text_of_last;  // In a long list, most are equal.
    for (const auto& [id, drain] : drained.services) {
        if (last == nullptr || drain != *last) text_of_last = encode(drain);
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
