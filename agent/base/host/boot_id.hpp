#pragma once
// Tells one boot of this host, or one start of its container, from the next.
//
// Thread:  any.

#include <string>

namespace agent::host {

std::string boot_id();

}  // namespace agent::host
