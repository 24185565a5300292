#pragma once
// Sets of files as the agent reports them, and their tables.
//
// Fed by:  `roster files`, with the agent's replies.
// Thread:  any; pure functions.

#include "agent/base/model/field_reader.hpp"
#include "agent/cli/console.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace agent::cli::fleet {

struct ShownPush {
    std::int64_t version = 0;
    std::int64_t job = 0;
    std::int64_t files = 0;
    std::int64_t time_ms = 0;
    bool is_rollback = false;
    std::string outcome;
    std::string on;
    std::string by;
    std::string reason;
    std::string why;
};

struct ShownSetHost {
    std::string node;
    std::string state;
    std::int64_t version = 0;
    std::int64_t decided = 0;
    std::string why;
};

struct ShownSet {
    std::string name;
    std::int64_t version = 0;
    std::map<std::string, std::int64_t> counts;  // of hosts, by state; without zeros
    ShownPush last;                              // version 0: there is none
    std::vector<ShownSetHost> hosts;
    std::vector<ShownPush> history;  // the newest first
};

ShownSet read_set(const JsonReader& in);

std::string format_sets(const Console& console, const std::vector<ShownSet>& sets);
std::string format_set(const Console& console, const ShownSet& set);
std::string format_history(const Console& console, const ShownSet& set);

}  // namespace agent::cli::fleet
