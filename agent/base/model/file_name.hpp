#pragma once
// The name of a file or folder within a set of files: "site/a.conf", "site/".
//
// Thread:  any; a pure function.

#include "coord/base/fallible.hpp"

#include <cstddef>
#include <string_view>

namespace agent {

inline constexpr std::size_t file_name_bytes_max = 1024;

// A valid name is printable, and stays within its folder.
coord::Fallible check_file_name(std::string_view name);

}  // namespace agent
