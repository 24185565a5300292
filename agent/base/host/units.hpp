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

#include "agent/base/host/unit.hpp"

#include <boost/asio/io_context.hpp>

#include <memory>
#include <string>

namespace agent::host {

class Units {
public:
    Units(boost::asio::io_context& io, UnitReports reports);
    ~Units();
    Units(const Units&) = delete;
    Units& operator=(const Units&) = delete;

    void start();
    void stop();
    // Asks for everything about a unit, and reports it as loaded.
    void look_at(const std::string& name);
    [[nodiscard]] bool is_shutting_down() const;

private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace agent::host
