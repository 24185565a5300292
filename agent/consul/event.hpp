#pragma once
// An event of Consul's API: a name and a small payload, for every agent that its filters match.
//
// Fed by:  the HTTP API, znodes.
// Read by: ConsulStore, http.
// Thread:  any; these are values.
// Holds:   the two halves of an event's id, combined by XOR, are its index. That is how Consul's
//          clients find the last event that they have seen.
// Source:  Consul's agent/user_event.go, api/event.go.

#include "agent/base/model/fields.hpp"
#include "agent/discovery/catalog/views.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::consul {

struct UserEvent {
    std::string id;  // the name of its znode
    std::string name;
    std::string payload;  // base64
    std::string node_filter;
    std::string service_filter;
    std::string tag_filter;
    std::int64_t salt = 0;  // random: makes its uuid unique
    CatalogIndex index{};

    [[nodiscard]] std::string uuid() const;
};

constexpr auto fields_of(const UserEvent*) {
    return std::tuple{
        Field{&UserEvent::name, {"", "Name", "name"}},
        Field{&UserEvent::payload, {"", "Payload", "payload"}},
        Field{&UserEvent::node_filter, {"", "NodeFilter", "nodeFilter"}},
        Field{&UserEvent::service_filter, {"", "ServiceFilter", "serviceFilter"}},
        Field{&UserEvent::tag_filter, {"", "TagFilter", "tagFilter"}},
        Field{&UserEvent::salt, {"", "", "salt"}},
    };
}

// Returns Consul's error message for an event that it refuses.
std::optional<std::string> find_fault(const UserEvent& event);

// A service of this host, as the filters see it.
struct FilteredService {
    std::string name;
    std::vector<std::string> tags;
};
bool concerns(const UserEvent& event,
              const std::string& node,
              const std::vector<FilteredService>& services);

inline constexpr std::string_view events_root = "/roster/consul/events";
inline constexpr std::size_t events_max = 256;
inline constexpr std::size_t event_payload_max = 512;

}  // namespace agent::consul
