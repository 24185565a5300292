#pragma once
// A mistake in a file, with its place.
//
// Fed by:  the readers of agent/base/config.
// Thread:  any; a value.

#include <cstddef>
#include <string>
#include <variant>
#include <vector>

namespace agent::config {

struct ConfigError {
    std::string file;
    std::size_t line = 0;  // 0: the whole file
    std::string message;   // `unknown key "lisen": did you mean "listen"?`
    bool is_unknown_key = false;
    std::size_t value_at = std::string::npos;  // where the message begins to quote a value

    // The value may be a secret.
    [[nodiscard]] std::string without_value() const { return message.substr(0, value_at); }
};

template <class T>
using Configured = std::variant<T, std::vector<ConfigError>>;

}  // namespace agent::config
