#pragma once
// The systemd of this host: its units, and its shutdowns.
//
// Read by: SystemdUnits, ShutdownDrain.
// Thread:  the one that runs `io`; nothing here blocks it.
// Fails:   without systemd, nothing is reported and no shutdown is delayed.

#include "agent/base/host/interface.hpp"
#include "agent/base/host/unit.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <memory>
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

// The shutdown continues when the last copy is destroyed.
using ShutdownLock = std::shared_ptr<void>;

struct ShutdownEvents {
    std::function<void(ShutdownLock)> begins;
    std::function<void()> failed;  // the host stays up after all
};

class ShutdownDelay : public Interface {
public:
    virtual void start() = 0;
    virtual void stop() = 0;
};

class Systemd : public Interface {
public:
    virtual std::unique_ptr<Units> make_units(boost::asio::io_context& io, UnitReports reports) = 0;
    virtual std::unique_ptr<ShutdownDelay> make_shutdown_delay(boost::asio::io_context& io,
                                                               ShutdownEvents events) = 0;
};

Systemd& linux_systemd();

}  // namespace agent::host
