#pragma once
// The errors of the HTTP API that a client tells apart although they share their status.
//
// Fed by:  the routes, which begin the body of such an error with its words.
// Read by: the command line, agents that ask a server, and the bridge.
// Thread:  any; pure functions.
// Holds:   the words are the code on the wire. Consul's clients and all releases compare them, so
//          they never change. The rest of the body is only shown.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace agent::net {

enum class ApiError : std::uint8_t {
    no_leader,
    unknown_token,
    tokens_disabled,
    permission_denied,
    unknown_route,
    not_served,  // a route of Consul; only Roster answers so
    invalid_query,
    query_name_taken,
    unpublished,  // the change is in force on the agent's host, and waits for the core
    other,
};

inline constexpr std::array<std::string_view, 10> api_error_words{
    "No cluster leader",
    "ACL not found",
    "ACL support disabled",
    "Permission denied",
    "Invalid URL path",
    "Not implemented: this agent does not serve",
    "Invalid prepared query",
    "name '",
    "Not published yet",
    ""};

inline std::string_view words_of(ApiError error) {
    return api_error_words.at(static_cast<std::size_t>(error));
}

inline ApiError read_api_error(std::string_view body) {
    std::size_t row = 0;
    while (!body.starts_with(api_error_words.at(row))) ++row;
    return static_cast<ApiError>(row);
}

}  // namespace agent::net
