#pragma once
// Finds out whether other users could change or replace a file.
//
// Fed by:  the duties of the root helper, before they trust a file.
// Thread:  any.

#include <filesystem>
#include <string>

namespace agent::host {

// Looks at the file, at all folders above it, and at what they link to. Only root and the user of
// this process may write them. Returns an error message about the first one that others may write,
// or nothing. A missing file is not an error: the rights of its folder decide who may create it.
std::string find_other_writers(const std::filesystem::path& path);

}  // namespace agent::host
