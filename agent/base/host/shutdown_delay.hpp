#pragma once
// Makes logind delay a shutdown of the host, so that clients can leave first.
//
// Fed by:  logind, which announces a shutdown, and says if it failed.
// Read by: Agent, which drains the host.
// Thread:  agent; nothing waits for the bus.
// Holds:   logind ends the delay by itself after its InhibitDelayMaxSec.
// Fails:   without logind, or if it refuses, shutdowns are not delayed. A refusal is logged once.

#include "agent/base/host/system_bus.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <memory>

namespace agent::host {

// The shutdown continues when the last copy is destroyed.
using ShutdownLock = std::shared_ptr<::sd_bus_message>;

struct ShutdownEvents {
    std::function<void(ShutdownLock)> begins;
    std::function<void()> failed;  // the host stays up after all
};

class ShutdownDelay {
public:
    ShutdownDelay(boost::asio::io_context& io, ShutdownEvents events);

    void start() { bus_.open(); }
    void stop() { bus_.close(); }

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
