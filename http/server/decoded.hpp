#pragma once
// The value of a request body, or the error. Also reports ignored fields to the client.
//
// Fed by:  bodies, acl_bodies and body_reader.
// Read by: the handlers; the Router, which completes each reply.
// Thread:  http.
// Holds:   every reader of a JSON body passes its result through told(), or refuses unknown fields.

#include "http/server/message.hpp"

#include <optional>
#include <string>
#include <vector>

namespace http {

template <class T>
struct Decoded {
    std::optional<T> value;
    std::string error;                 // set if there is no value
    std::vector<std::string> ignored;  // unknown fields
};

// Remembers the unknown fields for add_ignored().
template <class T>
Decoded<T> told(const Request& request, Decoded<T> decoded) {
    request.ignored_fields = decoded.ignored;
    return decoded;
}

// Lists them in X-Roster-Ignored-Fields and in the log.
void add_ignored(const Request& request, Response& response);

}  // namespace http
