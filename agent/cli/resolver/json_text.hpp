#pragma once
// Changes one key of a JSON file, and keeps the rest as it was written.
//
// Fed by:  container_dns, with Docker's daemon.json.
// Thread:  any; pure functions.
// Holds:   order, indentation and line endings stay.
// Fails:   returns a sentence with the line if the text is not a JSON object.

#include "agent/base/model/service.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace agent::cli {

// The text of the value; nothing if the key is missing.
Parsed<std::optional<std::string>> find_member(std::string_view object, std::string_view key);

// An empty text counts as {}.
Parsed<std::string>
with_member(std::string_view object, std::string_view key, std::string_view value);
Parsed<std::string> without_member(std::string_view object, std::string_view key);

}  // namespace agent::cli
