#pragma once
// Reads a JSON file, and reports where it is invalid.
//
// Fed by:  file.cpp, with services; rights/policy.cpp, with text from HTTP clients.
// Thread:  any; a pure function.
// Fails:   one ConfigError with the line, the column and the cause. Comments are allowed. Values may be
//          nested 32 deep.

#include "agent/base/config/config_error.hpp"
#include "agent/base/config/written_value.hpp"

#include <string>
#include <string_view>

namespace agent::config {

Configured<WrittenValue> parse_json(std::string_view text, const std::string& file);

}  // namespace agent::config
