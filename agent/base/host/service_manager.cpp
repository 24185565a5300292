#include "agent/base/host/service_manager.hpp"

#include "coord/base/encoding.hpp"

#include <cstdint>
#include <cstdlib>
#include <functional>
#include <future>
#include <memory>
#include <systemd/sd-bus.h>
#include <systemd/sd-daemon.h>
#include <thread>
#include <unistd.h>
#include <utility>

namespace agent::host {
namespace {

constexpr const char* systemd = "org.freedesktop.systemd1";

using Message = std::unique_ptr<::sd_bus_message, decltype(&::sd_bus_message_unref)>;

// The object of our unit; empty if there is none.
std::string own_unit(::sd_bus* bus) {
    ::sd_bus_message* reply = nullptr;
    const char* unit = nullptr;
    const auto called = ::sd_bus_call_method(bus,
                                             systemd,
                                             "/org/freedesktop/systemd1",
                                             "org.freedesktop.systemd1.Manager",
                                             "GetUnitByPID",
                                             nullptr,
                                             &reply,
                                             "u",
                                             0);  // the caller
    const Message of_unit(reply, &::sd_bus_message_unref);
    if (called < 0 || ::sd_bus_message_read(reply, "o", &unit) < 0) return {};
    return unit;
}

// The type of the job that systemd runs for our unit: "restart", "stop"; empty if there is none.
std::string job_type(::sd_bus* bus) {
    const auto unit = own_unit(bus);
    std::uint32_t id = 0;
    const char* job = nullptr;
    ::sd_bus_message* reply = nullptr;
    const auto got = ::sd_bus_get_property(bus,
                                           systemd,
                                           unit.c_str(),
                                           "org.freedesktop.systemd1.Unit",
                                           "Job",
                                           nullptr,
                                           &reply,
                                           "(uo)");
    const Message of_job(reply, &::sd_bus_message_unref);
    if (got < 0 || ::sd_bus_message_read(reply, "(uo)", &id, &job) < 0 || id == 0) return {};
    char* type = nullptr;
    if (::sd_bus_get_property_string(
            bus, systemd, job, "org.freedesktop.systemd1.Job", "JobType", nullptr, &type) < 0) {
        return {};
    }
    const std::unique_ptr<char, decltype(&std::free)> owned(type, &std::free);
    return type;
}

// Whether RestartForceExitStatus= has the code.
bool is_forced(::sd_bus* bus, int exit_code) {
    ::sd_bus_message* reply = nullptr;
    const auto got = ::sd_bus_get_property(bus,
                                           systemd,
                                           own_unit(bus).c_str(),
                                           "org.freedesktop.systemd1.Service",
                                           "RestartForceExitStatus",
                                           nullptr,
                                           &reply,
                                           "(aiai)");  // codes and signals
    const Message of_codes(reply, &::sd_bus_message_unref);
    if (got < 0 || ::sd_bus_message_enter_container(reply, 'r', "aiai") < 0 ||
        ::sd_bus_message_enter_container(reply, 'a', "i") < 0) {
        return false;
    }
    std::int32_t code = 0;
    while (::sd_bus_message_read(reply, "i", &code) > 0)
        if (code == exit_code) return true;
    return false;
}

// "running", "stopping"; empty if systemd does not answer.
std::string system_state(::sd_bus* bus) {
    char* state = nullptr;
    const auto got = ::sd_bus_get_property_string(bus,
                                                  systemd,
                                                  "/org/freedesktop/systemd1",
                                                  "org.freedesktop.systemd1.Manager",
                                                  "SystemState",
                                                  nullptr,
                                                  &state);
    const std::unique_ptr<char, decltype(&std::free)> owned(state, &std::free);
    return got < 0 ? "" : state;
}

// Uses a separate thread, because libsystemd waits too long for a bus that does not answer.
bool ask_bus(std::function<bool(::sd_bus*)> question) {
    auto answer = std::make_shared<std::promise<bool>>();
    auto is_so = answer->get_future();
    std::thread([answer = std::move(answer), question = std::move(question)] {
        ::sd_bus* bus = nullptr;
        const bool opened = ::sd_bus_open_system(&bus) >= 0;
        answer->set_value(opened && question(bus));
        ::sd_bus_flush_close_unref(bus);
    }).detach();
    constexpr std::chrono::seconds patience{3};  // A busy host must not take a restart for a stop.
    const auto done = is_so.wait_for(patience);
    return done == std::future_status::ready && is_so.get();
}

}  // namespace

bool ServiceManager::is_present() { return std::getenv("NOTIFY_SOCKET") != nullptr; }

std::vector<net::KeptSockets::Inherited> ServiceManager::take_sockets() {
    char** names = nullptr;
    const int count = ::sd_listen_fds_with_names(1, &names);
    std::vector<net::KeptSockets::Inherited> sockets;
    for (int i = 0; i < count; ++i) {
        sockets.push_back({names[i], SD_LISTEN_FDS_START + i});
        std::free(names[i]);
    }
    std::free(names);
    return sockets;
}

net::SocketStore ServiceManager::socket_store() {
    // FDPOLL=0: systemd must not drop a socket because of an error that we handle.
    return {
        .keep =
            [](const auto& name, int descriptor) {
                const auto message = "FDSTORE=1\nFDPOLL=0\nFDNAME=" + name;
                ::sd_pid_notify_with_fds(0, 0, message.c_str(), &descriptor, 1);
            },
        .remove =
            [](const auto& name) { ::sd_notify(0, ("FDSTOREREMOVE=1\nFDNAME=" + name).c_str()); }};
}

void ServiceManager::forget_sockets(const std::set<std::string>& names) {
    constexpr std::uint64_t patience_us = 1'000'000;
    if (names.empty()) return;
    const auto store = socket_store();
    for (const auto& name : names) store.remove(name);
    ::sd_notify_barrier(0, patience_us);
}

bool ServiceManager::is_restart() {
    return ask_bus([](auto* bus) { return job_type(bus) == "restart"; });
}

bool ServiceManager::is_shutdown() {
    if (std::getenv("INVOCATION_ID") == nullptr) return false;
    if (ask_bus([](auto* bus) { return system_state(bus) == "stopping"; })) return true;
    // A shutdown ends logins first, and may end the bus before us.
    return ::access("/run/nologin", F_OK) == 0 &&
           !ask_bus([](auto* bus) { return !system_state(bus).empty(); });
}

bool ServiceManager::host_stays_up() {
    return is_present() && std::getenv("INVOCATION_ID") != nullptr && ask_bus([](auto* bus) {
               const auto state = system_state(bus);
               return !state.empty() && state != "stopping";
           });
}

bool ServiceManager::restarts_after(int exit_code) {
    return ask_bus([exit_code](auto* bus) { return is_forced(bus, exit_code); });
}

void ServiceManager::ready() { ::sd_notify(0, "READY=1"); }

void ServiceManager::reloading() {
    const auto now = std::chrono::steady_clock::now().time_since_epoch();
    const auto us = std::chrono::duration_cast<std::chrono::microseconds>(now).count();
    ::sd_notifyf(0, "RELOADING=1\nMONOTONIC_USEC=%lld", static_cast<long long>(us));
}

void ServiceManager::stopping() { ::sd_notify(0, "STOPPING=1"); }

void ServiceManager::status(const std::string& text) {
    if (text == status_) return;
    status_ = text;
    ::sd_notify(0, ("STATUS=" + coord::printable(text)).c_str());
}

std::optional<std::chrono::microseconds> ServiceManager::watchdog_period() {
    std::uint64_t period_us = 0;
    if (::sd_watchdog_enabled(0, &period_us) <= 0) return std::nullopt;
    return std::chrono::microseconds(period_us);
}

void ServiceManager::feed_watchdog() { ::sd_notify(0, "WATCHDOG=1"); }

}  // namespace agent::host
