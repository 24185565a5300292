#pragma once
// The routes of this module, with the rights that they need.
//
// Thread:  any; it is constant.

#include "http/server/router.hpp"

#include <span>

namespace http::fleet {

std::span<const Route> route_table();

}  // namespace http::fleet
