#pragma once
// The systemd of this host: its units, and its shutdowns.
//
// Read by: SystemdUnits, ShutdownDrain.
// Thread:  the one that runs `io`; nothing here blocks it.
// Fails:   without systemd, nothing is reported and no shutdown is delayed.

#include "agent/base/host/interface.hpp"
#include "agent/base/host/unit.hpp"
#include "agent/base/host/units.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <memory>

namespace agent::host {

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
