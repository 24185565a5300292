#include "agent/base/model/deadline.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/net/duration.hpp"

#include <algorithm>

namespace agent {

std::chrono::milliseconds Deadline::length(std::int64_t until_ms, std::int64_t now_ms) const {
    const std::chrono::milliseconds whole(lasts_ms != 0 ? lasts_ms : until_ms - now_ms);
    return std::clamp(whole, std::chrono::milliseconds(1), net::duration_max);
}

std::chrono::milliseconds
Deadline::settle(ClusterTime now, std::int64_t& until_ms, std::int64_t now_ms) {
    const auto whole = length(until_ms, now_ms);
    lasts_ms = whole.count();
    // A restore takes the counter back, so an end may be further away than the whole duration.
    at = std::min(at.value_or(now + whole), now + whole);
    const auto left = *at - now;
    const std::chrono::milliseconds shown(until_ms - now_ms);
    if (left.count() > 0 && std::chrono::abs(shown - left) >= until_error_max)
        until_ms = now_ms + left.count();
    return left;
}

std::string with_deadline(std::string object, const Deadline& deadline) {
    if (deadline == Deadline()) return object;
    const auto value = boost::json::serialize(fields_json(deadline, &Keys::znode));
    object.insert(object.size() - 1, ",\"" + std::string(deadline_key) + "\":" + value);
    return object;
}

Deadline decode_deadline(std::string_view object) {
    const auto read = [](const JsonReader& in) { return in.get<Deadline>(deadline_key); };
    return decode_json<Deadline>(object, read).value.value_or(Deadline());
}

}  // namespace agent
