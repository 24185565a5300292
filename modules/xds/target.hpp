#pragma once
// Reads the name that a client asks for, such as "web" or "primary.db.service.roster.internal:5432".
//
// Thread:  any; a pure function.
// Holds:   the names are those of DNS, in any case. All that follows the service may be left out.

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

namespace agent::xds {

struct Target {
    std::string service;
    std::string tags =
        {};  // with their dots: only the service knows whether "b.a" is one tag or two
    std::string site = {};  // empty: the plain name
    std::uint16_t port = 0;

    [[nodiscard]] bool is_plain() const { return tags.empty() && site.empty() && port == 0; }
    auto operator<=>(const Target&) const = default;
};

// Any text is a target. One that makes no sense names a service that does not exist.
Target parse_target(std::string_view name, std::string_view domain);

}  // namespace agent::xds
