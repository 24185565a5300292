#pragma once
// [catalog] of roster.toml.

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace agent::config {

enum class Follow { all, asked };

// [catalog]: which services an agent keeps in memory. The agent of a server keeps all.
struct CatalogConfig {
    Follow follow = Follow::all;
    std::vector<std::string> always = {};        // also without a question: a name or "prefix*"
    std::chrono::milliseconds keep{86'400'000};  // after the last question
    std::size_t follow_max = 10'000;             // services and nodes that were asked for
    // Of the keys that this host has not asked for. Nothing: no bound, or 0 with Follow::asked.
    std::optional<std::size_t> key_bytes_max = {};
    // Agents that follow all: "http://10.0.0.1:8500". Empty: the servers of the joined cluster.
    std::vector<std::string> servers = {};
};

}  // namespace agent::config
