#pragma once
// Passes a request from a plain member to a server's agent, with its author.
//
// Fed by:  routes that write what only servers may write.
// Thread:  http; the request is sent on the agent thread.
// Holds:   the member has checked its caller's right. The server checks the right of the token, or
//          else of that host.
// Fails:   503 if no server answers.

#include "http/server/message.hpp"

#include <string>
#include <string_view>

namespace http {

// Names the caller of a request that is passed on, if it may change only what is its own.
inline constexpr const char* owner_header = "X-Roster-Owner";

// Only for a plain member: see Stores::server_requests.
coord::Task<Response> pass_to_server(Api& api, const Request& request, std::string_view owner = {});
// "user deploy on host4", also if that host has passed the request on.
coord::Task<std::string> find_author(Api& api, const Request& request);

}  // namespace http
