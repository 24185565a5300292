#pragma once
// The drains of one host, from its list and the newest changes beside it.
//
// Fed by:  Drains, with the content of both znodes.
// Read by: Drains.
// Thread:  agent. Pure.
// Holds:   a new line costs the same however long the list is. Malformed content changes nothing.

#include "agent/discovery/registry/drained.hpp"

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace agent::registry {

class HostDrains {
public:
    HostDrains() = default;
    // `known` stays in force if the list is malformed.
    explicit HostDrains(Drained known) : is_outdated_(true), now_(std::move(known)) {}

    // Empty: there is no such znode.
    void put_list(std::string text);
    void put_recent(std::string text);

    struct Step {
        // The services whose drains may have changed; an empty id stands for the host.
        std::vector<std::string> changed;
        std::string error;  // if something is malformed
        // The list says that this host was revoked. It has been admitted again, so that is ignored.
        bool was_revoked = false;
    };
    // Applies what has come since the last call.
    Step read();

    [[nodiscard]] const Drained& now() const { return now_; }
    [[nodiscard]] std::size_t list_bytes() const { return list_.size(); }

private:
    Step read_all();

    std::string list_;
    std::string recent_;
    std::size_t recent_read_ = 0;  // bytes of `recent_` that are in `now_`
    bool is_outdated_ = false;     // both must be read from the start
    Drained now_;
};

}  // namespace agent::registry
