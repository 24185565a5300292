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
};

template <class T>
using Configured = std::variant<T, std::vector<ConfigError>>;

}  // namespace agent::config
