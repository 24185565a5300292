#pragma once
// A service that is registered on this host, and what registrations.json keeps of it and its checks.
//
// Fed by:  Registrations.
// Thread:  any; values and pure functions.
// Holds:   what was encoded is decoded as it was, and so are the lines of earlier releases.
// Fails:   an error text for a line that makes no sense: see Parsed.

#include "agent/base/host/saved_time.hpp"
#include "agent/base/model/packed.hpp"
#include "agent/base/model/service.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::registry {

// The owner of a service that was registered through the API: a user, and their systemd unit.
struct Owner {
    std::string user = {};  // "1000"; empty: anyone
    std::string unit = {};

    bool operator==(const Owner&) const = default;
};

// What the agent has seen of a service's address and TCP port: see checks/closed_ports.
struct SeenPort {
    bool was_open = false;
    std::int64_t closed_ms = 0;    // since when nothing listens; 0: something does, or never did
    bool has_just_closed = false;  // it may be a reload; the file does not keep such a closing
    // These are for ephemeral services.
    std::int64_t renewed_ms = 0;  // when it was last registered; 0: it has listened since
    bool has_expired = false;     // a file or a unit still declares it, but it has no znode

    bool operator==(const SeenPort&) const = default;
};

struct LocalService {
    ServiceDefinition definition;  // without its checks
    Source source = Source::api;
    std::int64_t registered_ms = 0;
    Owner owner = {};  // who registered it last
    SeenPort seen_port = {};
    std::optional<std::vector<std::string>> overridden_tags = {};  // by catalog/register
    std::string warm_at = {};  // when its warm-up ends, as a BootStamp; empty: that has not begun

    // Always false for services that files or units declare: their authors own them.
    [[nodiscard]] bool belongs_to(const Owner& caller) const;
};

using LocalServices = PackedMap<LocalService>;  // by id
using LocalChecks = PackedMap<Check>;           // by id

struct SavedService {
    LocalService service;
    bool has_maintenance = false;  // the first release's word for a drain
};

struct SavedCheck {
    Check check;
    host::SavedTime reported = {};  // when a TTL check was last reported; zero for other checks
};

std::string encode(const LocalService& service, const std::optional<Drain>& drain);
std::string encode(const SavedCheck& saved);
Parsed<SavedService> decode_service(std::string_view json);
Parsed<SavedCheck> decode_check(std::string_view json);

}  // namespace agent::registry
