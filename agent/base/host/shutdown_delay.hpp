#pragma once
// Makes logind delay a shutdown of the host, so that clients can leave first.
//
// Fed by:  logind, which announces a shutdown, and says if it failed.
// Read by: ShutdownDrain, which drains the host.
// Thread:  agent; nothing waits for the bus.
// Holds:   logind ends the delay by itself after its InhibitDelayMaxSec.
// Fails:   without logind, or if it refuses, shutdowns are not delayed. A refusal is logged once.

#include "agent/base/host/system_bus.hpp"
#include "agent/base/host/systemd.hpp"

#include <boost/asio/io_context.hpp>

namespace agent::host {

class LinuxShutdownDelay final : public ShutdownDelay {
public:
    LinuxShutdownDelay(boost::asio::io_context& io, ShutdownEvents events);

    void start() override { bus_.open(); }
    void stop() override { bus_.close(); }

private:
    void connected(::sd_bus* bus);
    void take_lock(::sd_bus* bus);
    void take_answer(::sd_bus_message* answer);
    void take_signal(::sd_bus_message* signal);

    ShutdownEvents events_;
    ShutdownLock lock_;
    bool is_refused_ = false;
    SystemBus bus_;
};

}  // namespace agent::host
