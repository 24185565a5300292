#pragma once
// Writes a name into a command that people are told to run.
//
// Fed by:  Picture, `roster undrain`: anyone may register a name, also one such as "a; reboot".
// Thread:  any; a pure function.

#include <string>
#include <string_view>

namespace agent {

// Returns the text as one word of a shell, in quotes if it needs them.
std::string shell_word(std::string_view text);

// The same for a command's first argument, which must not be taken for an option.
inline std::string shell_argument(std::string_view text) {
    return (text.starts_with('-') ? "-- " : "") + shell_word(text);
}

}  // namespace agent
