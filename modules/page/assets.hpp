#pragma once
// The files of modules/page/files, as the build has put them into the program.
//
// Fed by:  cmake/embed_page.cmake, which writes the source for this header.
// Read by: site.
// Thread:  any; these are constants.

#include <span>
#include <string_view>

namespace http::page {

struct Asset {
    std::string_view name;  // "index.html"
    std::string_view hash;  // of the bytes
    std::string_view bytes;
};

std::span<const Asset> assets();

}  // namespace http::page
