#pragma once
// Fills in a Mustache template.
//
// Fed by:  TemplateSink, with the text of the template and a desired set.
// Thread:  any; pure functions.
// Holds:   `{{x}}` cannot break the syntax around it, whoever registered x: everything but letters,
//          digits and `-._~/:@+[]` is percent-encoded. `{{{x}}}` is not encoded.
// Fails:   for malformed templates and unknown names. Only names below `meta` may be missing.

#include "agent/base/model/service.hpp"

#include <boost/json/object.hpp>

#include <cstddef>
#include <optional>
#include <string>

namespace agent::sinks {

struct Filled {
    Parsed<std::string> text;
    std::string tag = {};  // the name that an error is about; empty: the template is malformed
};

// Each object in a list also has the name `last`, which is true for the last one.
Filled fill_in(const std::string& text, const boost::json::object& data);

// Returns the first line that an error of fill_in() can mean. `text` may be one of the included files.
std::optional<std::size_t> find_error_line(const std::string& text, const Filled& failed);

}  // namespace agent::sinks
