#pragma once
// Holds a request to what its route takes, so that no part of it is ignored.
//
// Fed by:  Router, with each request for one of Roster's own routes. Consul's routes ignore unknown
//          parameters, as Consul does.
// Thread:  any; pure functions.
// Holds:   every route takes `token`, `pretty` and `dc`, and every read takes `stale`.
// Fails:   a sentence that names the wrong part, and what the route takes instead.

#include "http/server/message.hpp"

#include <string>
#include <string_view>

namespace http {

// The names of parameters, separated by spaces.
struct Inputs {
    std::string_view values = {};
    std::string_view flags = {};  // true or false; without a value, true
    std::string_view lists = {};  // may be repeated
    bool has_body = false;
    bool is_body_opaque = false;  // it is the user's data, even if it looks like JSON
};

// Returns why the request is refused; empty if it is not. Removes the flags that are false, so that
// handlers only ask whether a flag is present.
std::string apply_inputs(const Inputs& inputs, Request& request);

}  // namespace http
