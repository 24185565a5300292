#pragma once
// Decides whether a message may quote a value. Messages go into logs, and into the status that
// every host reads, and people paste a secret where its file's path belongs.
//
// Fed by:  the readers of files, variables and addresses, with the values that they refuse.
// Thread:  any; pure functions.
// Holds:   in doubt, a value is a secret. The message still names its place.

#include <string>
#include <string_view>
#include <vector>

namespace agent {

// Whether the text is long, but looks like no path, file name, host name or URL.
bool may_be_key(std::string_view text);
// The same, or an address with a password or a query.
bool may_be_secret(std::string_view text);
// Whether any value of a setting with this name may be a secret: "token", "header.X", "args".
bool may_hold_secret(std::string_view key);

inline constexpr const char* hidden_value = "a value that is not shown because it may be a secret";
// Returns the beginning of the text in quotes, or hidden_value.
std::string quote_unless_secret(std::string_view text);

// Returns the path of a file that could not be opened, unless it may be that file's content.
std::string name_missing_file(std::string_view path);
// Returns the program of a command line: "redis-cli …". Only a service manager keeps its verb and
// its unit: "systemctl reload nginx".
std::string name_command(std::string_view line);
// The same for a program with its arguments, or for the line of `sh -c`. `args` is not empty.
std::string name_arguments(const std::vector<std::string>& args);
// Returns a command's output with "…" wherever it repeats an argument that may be a secret.
std::string hide_arguments(std::string output, const std::vector<std::string>& args);

}  // namespace agent
