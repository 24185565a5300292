#pragma once
// The route table of the HTTP face. Paths that are not in it are not served.
//
// Fed by:  the handlers in http/api/.
// Read by: Server, which gives it to its Router.
// Thread:  any; it is constant.

#include "http/server/router.hpp"

#include <span>

namespace http {

std::span<const Route> routes();

}  // namespace http
