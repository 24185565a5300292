#pragma once
// The services of systemd on this host, as its bus reports them.
//
// Fed by:  systemd's signals, and its answers to our questions.
// Read by: sources/systemd_units.
// Thread:  agent; no call waits for the bus.
// Holds:   a state is reported once all messages of the bus have been processed, because systemd
//          first repeats the last state whenever a unit starts. KnownUnits decides what the
//          messages mean.
// Fails:   without a bus, nothing is reported. The connection is retried every second.

#include "agent/base/host/interface.hpp"
#include "agent/base/host/unit.hpp"

#include <string>

namespace agent::host {

class Units : public Interface {
public:
    virtual void start() = 0;
    virtual void stop() = 0;
    // Asks for everything about a unit, and reports it as loaded.
    virtual void look_at(const std::string& name) = 0;
    [[nodiscard]] virtual bool is_shutting_down() const = 0;
};

}  // namespace agent::host
