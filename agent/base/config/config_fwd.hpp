#pragma once
// Declares Config, for headers that only name it.

namespace agent::config {

struct Config;

}  // namespace agent::config
