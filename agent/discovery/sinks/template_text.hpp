#pragma once
// The text of a template, with the templates that it includes: `{{> server}}` is server.mustache in
// the same folder.
//
// Fed by:  TemplateSink; RootHelper, which trusts no file that others can change.
// Thread:  any that may wait for a disk.
// Fails:   an error message that names the file: it cannot be read, includes itself, or is too
//          large.

#include "agent/base/model/service.hpp"
#include "coord/base/fallible.hpp"

#include <cstddef>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::sinks {

// Fails for a file that must not be read.
using Distrust = std::function<coord::Fallible(const std::filesystem::path&)>;

Parsed<std::string> read_template(
    const std::filesystem::path& file,
    const Distrust& distrust = [](const auto&) { return coord::Fallible(); });

// A tag of Mustache, such as `{{#name}}`. After a tag that sets other delimiters, none is found.
struct TemplateTag {
    char kind = 0;          // '#', '^', '/', '>', '!', '=', '&' or '{'; 0: a plain `{{name}}`
    std::string_view name;  // without spaces
    std::size_t begin = 0;  // where the tag is in the text
    std::size_t end = 0;
};

std::vector<TemplateTag> find_tags(std::string_view text);

}  // namespace agent::sinks
