#pragma once
// Reads HCL 1, the language of Consul's service files and policies.
//
// Fed by:  file.cpp, with services; rights/policy.cpp, with text from HTTP clients.
// Thread:  any; a pure function.
// Holds:   repeated blocks are members with the same key. `a "b" {…}` is `a { b {…} }`, where b is
//          marked as a label. All strings are UTF-8.
// Fails:   one ConfigError with the line, the column and the cause. Values may be nested 32 deep.
// Source:  github.com/hashicorp/hcl v1.0.0. We also accept `key: value`, extra commas, comments in
//          other encodings, and blanks or the end of the file after a heredoc's word. We refuse a key
//          without a value, escapes that are not characters, a missing comma between lists, and a
//          comment that hides text behind a lone carriage return.

#include "agent/base/config/config_error.hpp"
#include "agent/base/config/written_value.hpp"

#include <string>
#include <string_view>

namespace agent::config {

Configured<WrittenValue> parse_hcl(std::string_view text, const std::string& file);

}  // namespace agent::config
