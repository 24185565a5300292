#pragma once
// Finds out whether other users could change or replace a file.
//
// Fed by:  the duties of the root helper, before they trust a file.
// Thread:  any.

#include "coord/base/fallible.hpp"

#include <filesystem>

namespace agent::host {

// Looks at the file, at all folders above it, and at what they link to. Only root and the user of
// this process may write them. Fails with the first one that others may write.
// A missing file is not an error: the rights of its folder decide who may create it.
coord::Fallible check_writers(const std::filesystem::path& path);

}  // namespace agent::host
