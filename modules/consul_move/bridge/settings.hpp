#pragma once
// [consul] of roster.toml.

#include "agent/base/config/settings/sources.hpp"

namespace agent::bridge {

using Settings = config::ConsulConfig;

}  // namespace agent::bridge
