#pragma once
// Turns the catalog's publications into entries: what came, went and changed.
//
// Fed by:  Journal.
// Thread:  agent. Pure: no clock and no files.
// Holds:   no entries for what was registered before the agent first ran, nor for a check's new
//          output.

#include "agent/discovery/catalog/views.hpp"
#include "agent/status/journal/entry.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace agent::journal {

// Changes of one publication. Above this, an entry says how many are left out.
inline constexpr std::size_t changes_at_once_max = 20'000;
// Instances whose last version is remembered, to name it when they come back with another.
inline constexpr std::size_t gone_versions_max = 10'000;

class Changes {
public:
    // The next publication is compared with a saved catalog: this agent has not seen the changes.
    void restored() { begun_ = is_away_ = true; }
    // `now_ms`: for changes whose time the tree does not keep.
    std::vector<Entry> of(const catalog::Publication& publication, std::int64_t now_ms);

private:
    struct Step;
    using GoneVersions = std::map<std::size_t, std::string>;  // by the hash of the instance's name

    std::int64_t latest_ms_ = 0;  // of the last entries
    bool begun_ = false;          // the first full read has no changes
    bool is_away_ = false;
    GoneVersions gone_versions_;
};

bool is_deregistration(const Entry& entry);
// Corrects an entry that says that an instance of this host was deregistered: its session ended, as
// the next publication shows. Returns whether it has changed the entry.
bool blame_session(Entry& entry, std::string_view host);

}  // namespace agent::journal
