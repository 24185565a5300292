// Tested by: tests/system/units_test.py

#include "agent/base/host/system_bus.hpp"

#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstdint>
#include <limits>
#include <poll.h>
#include <systemd/sd-bus.h>
#include <systemd/sd-daemon.h>
#include <utility>

namespace agent::host {
namespace {

namespace asio = boost::asio;

constexpr std::chrono::seconds retry_every{1};

}  // namespace

struct SystemBus::State : std::enable_shared_from_this<State> {
    State(asio::io_context& context, BusEvents told)
        : io(context), events(std::move(told)), descriptor(io), timer(io) {}

    void connect() {
        if (::sd_bus_open_system(&bus) < 0) return reconnect_later();
        descriptor.assign(::sd_bus_get_fd(bus));
        events.connected(bus);
        pump();
    }

    void disconnect() {
        timer.cancel();
        if (bus == nullptr) return;
        descriptor.release();  // The bus closes it.
        ::sd_bus_close_unref(std::exchange(bus, nullptr));
        is_reading = is_writing = has_failed = false;
    }

    void reconnect_later() {
        disconnect();
        events.lost();
        timer.expires_after(retry_every);
        timer.async_wait([self = shared_from_this()](const auto& cancelled) {
            if (!cancelled && self->is_open) self->connect();
        });
    }

    // Reads and writes what there is, and waits for more.
    void pump() {
        if (bus == nullptr) return;
        int processed = 0;
        while ((processed = ::sd_bus_process(bus, nullptr)) > 0) {
        }
        if (processed < 0 || has_failed) return reconnect_later();
        events.settled();
        const int wanted = ::sd_bus_get_events(bus);
        if ((wanted & POLLIN) != 0) await(asio::posix::descriptor_base::wait_read, is_reading);
        if ((wanted & POLLOUT) != 0) await(asio::posix::descriptor_base::wait_write, is_writing);
        std::uint64_t at_us = 0;
        ::sd_bus_get_timeout(bus, &at_us);
        if (at_us == std::numeric_limits<std::uint64_t>::max()) return;
        timer.expires_at(std::chrono::steady_clock::time_point(std::chrono::microseconds(at_us)));
        timer.async_wait([self = shared_from_this()](const auto& cancelled) {
            if (!cancelled) self->pump();
        });
    }

    void await(asio::posix::descriptor_base::wait_type event, bool& is_waiting) {
        if (std::exchange(is_waiting, true)) return;
        descriptor.async_wait(event, [self = shared_from_this(), &is_waiting](const auto& error) {
            if (error) return;
            is_waiting = false;
            self->pump();
        });
    }

    asio::io_context& io;
    BusEvents events;
    ::sd_bus* bus = nullptr;  // null: not connected
    asio::posix::stream_descriptor descriptor;
    asio::steady_timer timer;  // the next call of pump() or connect()
    bool is_open = false;
    bool is_reading = false;
    bool is_writing = false;
    bool has_failed = false;
};

SystemBus::SystemBus(asio::io_context& io, BusEvents events)
    : state_(std::make_shared<State>(io, std::move(events))) {}

SystemBus::~SystemBus() { close(); }

void SystemBus::open() {
    if (::sd_booted() <= 0) return;
    state_->is_open = true;
    state_->connect();
}

void SystemBus::close() {
    state_->is_open = false;
    state_->disconnect();
}

void SystemBus::fail() { state_->has_failed = true; }

::sd_bus* SystemBus::get() const { return state_->bus; }

void SystemBus::flush() {
    asio::post(state_->io, [state = state_] { state->pump(); });
}

bool is_forged(::sd_bus_message* signal) {
    return ::sd_bus_message_get_destination(signal) != nullptr;
}

}  // namespace agent::host
