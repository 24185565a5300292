#pragma once
// [cluster] of roster.toml: how this host finds its cluster without a person.

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <string>
#include <vector>

namespace agent::config {

struct ClusterConfig {
    std::vector<std::string> servers = {};  // names in lower case, or IP addresses; sorted
    std::filesystem::path secret_file = {};
    std::filesystem::path token_file = {};
    bool sidecar = false;    // this agent will not come back once it has stopped
    std::size_t voters = 0;  // that the servers keep up by themselves; 0: they do not
    std::chrono::milliseconds replace_after = std::chrono::minutes(5);
    std::vector<std::string> tokens = {};  // the names of the host tokens that this server accepts

    [[nodiscard]] bool joins_at_start() const {
        return !secret_file.empty() || !token_file.empty();
    }
};

}  // namespace agent::config
