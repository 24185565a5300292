#pragma once
// The journal's entries on the command line: reads, prints and undoes them.
//
// Fed by:  `roster journal` and `roster services`, with replies of /v1/roster/journal.
// Thread:  main's; pure functions.
// Fails:   an agent of an earlier release sends no fields but its own words: these are printed.

#include "agent/cli/console.hpp"
#include "agent/cli/services/instances.hpp"
#include "agent/cli/table.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace agent::cli {

struct ChangeEntry {
    std::string id;
    std::int64_t time_ms = 0;
    std::string kind;  // "instance", "host", "key", …
    std::string service;
    std::string instance;
    std::string host;
    std::string key;
    std::string change;  // "gone", "state", …
    std::string from;
    std::string to;
    std::string why;
    std::string by;
    std::string address;  // "10.0.0.5:8080"
    std::string what;     // in the words of earlier releases
};
ChangeEntry read_change(const JsonReader& in);

// As the agent decides it for ?name.
bool is_about(const ChangeEntry& entry, std::string_view name);

// Time, what, how it changed, and why and by whom.
Row row_of(const Console& console, const ChangeEntry& entry);

// The instances of a service as they were before these changes, which are in order.
std::vector<Instance> undo(std::vector<Instance> now, const std::vector<ChangeEntry>& changes);

// The last entry of each instance that went and has not come back.
std::vector<ChangeEntry> find_gone(const std::vector<ChangeEntry>& changes);

}  // namespace agent::cli
