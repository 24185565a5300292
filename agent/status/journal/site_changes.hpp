#pragma once
// Turns the publications of all sites into entries: states of sites, and what runs elsewhere.
//
// Fed by:  Journal.
// Thread:  agent. Pure: no clock and no files.
// Holds:   no entries for the first state that it sees. Rules and this site's own drains have notes
//          with their authors instead.

#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/failover/failover.hpp"
#include "agent/status/journal/entry.hpp"

#include <cstdint>
#include <memory>
#include <vector>

namespace agent::journal {

class SiteChanges {
public:
    std::vector<Entry> of(const catalog::Publication& publication, std::int64_t now_ms);

private:
    bool begun_ = false;
    std::shared_ptr<const sites::Sites> sites_;
    failover::Failovers failovers_;
};

}  // namespace agent::journal
