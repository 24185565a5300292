#pragma once
// Tells a full disk from a lost majority, which look the same to a write.
//
// Read by: `roster sites` and `roster drain --site`.
// Fails:   without an answer, the core counts as taking writes.

#include "agent/cli/reply.hpp"

#include <string>
#include <variant>

namespace agent::cli {

inline constexpr const char* core_refuses_writes =
    "the core refuses writes, because a disk is full";

inline bool are_writes_refused(const std::string& http_addr) {
    const auto read =
        read_object(ApiClient(http_addr).get("/v1/roster/overview"), [](const JsonReader& in) {
            return read_inner(
                in, "Core", [](const JsonReader& core) { return core.flag("RefusesWrites"); });
        });
    return std::holds_alternative<bool>(read) && std::get<bool>(read);
}

// Names the cause of a failed request about sites.
inline ApiFailure explain_site_failure(const std::string& http_addr, ApiFailure failure) {
    if (failure.error == net::ApiError::no_leader && are_writes_refused(http_addr))
        failure.message = std::string(core_refuses_writes) + ": see 'roster status'";
    return failure;
}

}  // namespace agent::cli
