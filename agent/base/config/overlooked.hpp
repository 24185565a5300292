#pragma once
// Finds files in roster.d and services.d that the agent does not read, but that seem meant for it.
//
// Fed by:  ConfigFiles and ServicesDir, which report them as notices.
// Thread:  any.

#include <filesystem>
#include <string>

namespace agent::config {

inline constexpr const char* unread_part =
    "the agent does not read it: files in roster.d must be named *.toml";
inline constexpr const char* unread_services =
    "the agent does not read it: files with services must be named *.toml, *.json or *.hcl";

// For a file that is not read. False for hidden files, copies such as web.toml.bak, programs, and
// files that a configuration refers to, such as certificates.
bool seems_overlooked(const std::filesystem::path& file);

// Returns a sentence about the first such file in the roster.d beside `config`; empty if none.
std::string find_overlooked_part(const std::filesystem::path& config);

}  // namespace agent::config
