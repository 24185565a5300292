#include "agent/base/host/shutdown_delay.hpp"

#include "coord/base/log.hpp"

#include <systemd/sd-bus.h>
#include <utility>

namespace agent::host {
namespace {

constexpr const char* logind = "org.freedesktop.login1";
constexpr const char* logind_path = "/org/freedesktop/login1";
constexpr const char* login_manager = "org.freedesktop.login1.Manager";

}  // namespace

LinuxShutdownDelay::LinuxShutdownDelay(boost::asio::io_context& io, ShutdownEvents events)
    : events_(std::move(events)),
      bus_(io,
           {.connected = [this](::sd_bus* bus) { connected(bus); },
            .settled = [] {},
            .lost = [] {}}) {}

void LinuxShutdownDelay::connected(::sd_bus* bus) {
    const auto on_signal = [](::sd_bus_message* signal, void* self, ::sd_bus_error*) {
        if (!is_forged(signal)) static_cast<LinuxShutdownDelay*>(self)->take_signal(signal);
        return 0;
    };
    ::sd_bus_match_signal_async(bus,
                                nullptr,
                                logind,
                                logind_path,
                                login_manager,
                                "PrepareForShutdown",
                                on_signal,
                                nullptr,
                                this);
    if (!lock_) take_lock(bus);
}

void LinuxShutdownDelay::take_lock(::sd_bus* bus) {
    const auto on_answer = [](::sd_bus_message* answer, void* self, ::sd_bus_error*) {
        static_cast<LinuxShutdownDelay*>(self)->take_answer(answer);
        return 0;
    };
    ::sd_bus_call_method_async(bus,
                               nullptr,
                               logind,
                               logind_path,
                               login_manager,
                               "Inhibit",
                               on_answer,
                               this,
                               "ssss",
                               "shutdown",
                               "Roster",
                               "Clients leave the services of this host first",
                               "delay");
}

// The answer owns the descriptor that is the lock.
void LinuxShutdownDelay::take_answer(::sd_bus_message* answer) {
    const auto* error = ::sd_bus_message_get_error(answer);
    if (error == nullptr) {
        lock_ = {::sd_bus_message_ref(answer), &::sd_bus_message_unref};
    } else if (!std::exchange(is_refused_, true)) {
        coord::logger("agent").info(
            "a shutdown of this host will not wait until clients have left why=\"{}\"",
            error->message);
    }
}

void LinuxShutdownDelay::take_signal(::sd_bus_message* signal) {
    int begins = 0;
    if (::sd_bus_message_read(signal, "b", &begins) < 0) return;
    if (begins != 0) return events_.begins(std::exchange(lock_, nullptr));
    events_.failed();
    take_lock(bus_.get());
}

}  // namespace agent::host
