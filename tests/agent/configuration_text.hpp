#pragma once
// A text of configuration that must be read, or must not.
//
// Fed by:  the tests of agent/base/config.
// Thread:  any.
// Fails:   a text that should be good fails the test with its errors.

#include "agent/base/config/config.hpp"
#include "agent/base/config/file.hpp"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace tests {

inline agent::config::Config good(std::string_view text) {
    const auto parsed = agent::config::parse_config({{"roster.toml", std::string(text)}});
    if (const auto* errors = std::get_if<std::vector<agent::config::ConfigError>>(&parsed)) {
        for (const auto& error : *errors) ADD_FAILURE() << agent::config::format(error);
        return {};
    }
    return std::get<agent::config::Config>(parsed);
}

// "3: port http": the line of an error, and the words that its message quotes. Tests compare these, so
// that the sentence around them can change.
inline std::string gist(const agent::config::ConfigError& error) {
    auto text = std::to_string(error.line) + ":";
    const auto& message = error.message;
    for (auto begin = message.find('"'); begin != message.npos;) {
        const auto end = message.find('"', begin + 1);
        if (end == message.npos) break;
        text += " " + message.substr(begin + 1, end - begin - 1);
        begin = message.find('"', end + 1);
    }
    return text;
}

// The gist of every error.
inline std::vector<std::string> wrong(std::string_view text) {
    const auto parsed = agent::config::parse_config({{"roster.toml", std::string(text)}});
    std::vector<std::string> found;
    if (const auto* errors = std::get_if<std::vector<agent::config::ConfigError>>(&parsed)) {
        for (const auto& error : *errors) found.push_back(gist(error));
    }
    return found;
}

using Lines = std::vector<std::string>;

}  // namespace tests
