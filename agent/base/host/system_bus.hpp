#pragma once
// The connection to the system bus.
//
// Fed by:  the bus.
// Read by: Units, ShutdownDelay: each has a connection of its own.
// Thread:  agent; nothing waits for the bus.
// Fails:   a lost or refused connection is tried again every second. Without systemd there is none.

#include <boost/asio/io_context.hpp>

#include <functional>
#include <memory>

struct sd_bus;
struct sd_bus_message;

namespace agent::host {

inline constexpr const char* systemd_name = "org.freedesktop.systemd1";
inline constexpr const char* systemd_path = "/org/freedesktop/systemd1";

struct BusEvents {
    std::function<void(::sd_bus*)> connected;  // time to subscribe and to ask
    std::function<void()> settled;             // all messages so far have been processed
    std::function<void()> lost;
};

class SystemBus {
public:
    SystemBus(boost::asio::io_context& io, BusEvents events);
    ~SystemBus();
    SystemBus(const SystemBus&) = delete;
    SystemBus& operator=(const SystemBus&) = delete;

    void open();
    void close();
    // For callbacks of the bus: connects again once they are done.
    void fail();
    // Null while there is no connection. Use asynchronous calls only, then call flush().
    [[nodiscard]] ::sd_bus* get() const;
    void flush();

private:
    struct State;
    std::shared_ptr<State> state_;
};

// Services broadcast their signals. sd-bus does not check the sender of a signal that is sent only
// to us.
bool is_forged(::sd_bus_message* signal);

}  // namespace agent::host
