#include "agent/consul/session.hpp"

#include "agent/base/net/duration.hpp"

#include <algorithm>

namespace agent::consul {

std::chrono::milliseconds Session::time_to_live() const {
    return net::parse_duration(ttl).value_or(std::chrono::milliseconds(0));
}

std::optional<std::string> find_fault(Session& session) {
    if (session.behavior.empty()) session.behavior = "release";
    if (session.behavior != "release" && session.behavior != "delete")
        return "Invalid Behavior setting '" + session.behavior + "'";
    const auto ttl =
        session.ttl.empty() ? std::chrono::milliseconds(0) : net::parse_duration(session.ttl);
    if (!ttl)
        return "Session TTL '" + session.ttl + "' invalid: time: invalid duration \"" +
               session.ttl + "\"";
    if (ttl->count() != 0 && (*ttl < session_ttl_min || *ttl > session_ttl_max))
        return "Invalid Session TTL '" + std::to_string(std::chrono::nanoseconds(*ttl).count()) +
               "', must be between [10s=24h0m0s]";
    session.ttl = net::spell_for_go(session.ttl);
    session.lock_delay = std::min<std::chrono::milliseconds>(session.lock_delay, lock_delay_max);
    return std::nullopt;
}

std::string session_path(std::string_view id) {
    return std::string(sessions_root) + '/' + escape_component(id);
}
std::string renewal_path(std::string_view id) {
    return std::string(renewals_root) + '/' + escape_component(id);
}
std::string lock_delay_path(std::string_view key) {
    return std::string(lock_delays_root) + '/' + escape_component(key);
}

}  // namespace agent::consul
