#pragma once
// The interface to systemd: reports the agent's state, keeps its sockets across a restart, and
// finds out why it must stop. Without systemd, the calls do nothing.
//
// Fed by:  Daemon, AgentStatus.
// Read by: `systemctl status`, and units that are ordered after the agent.
// Thread:  agent.

#include "agent/base/net/kept_sockets.hpp"

#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace agent::host {

class ServiceManager {
public:
    void ready();
    void reloading();
    void stopping();
    // One line for people. Only changes are sent, so call it as often as you like.
    void status(const std::string& text);

    // How often systemd expects feed_watchdog(); empty: never.
    [[nodiscard]] static std::optional<std::chrono::microseconds> watchdog_period();
    void feed_watchdog();

    [[nodiscard]] static bool is_present();
    // The sockets that were kept from the previous process. Call it once.
    [[nodiscard]] static std::vector<net::KeptSockets::Inherited> take_sockets();
    [[nodiscard]] static net::SocketStore socket_store();
    // Takes these out of the store, and returns when systemd has closed them.
    static void forget_sockets(const std::set<std::string>& names);
    // Whether the agent is stopped in order to be restarted. Returns false if systemd does not
    // answer within three seconds.
    [[nodiscard]] static bool is_restart();
    // Whether we run in a unit, and the host is shutting down. Likewise.
    [[nodiscard]] static bool is_shutdown();
    // Whether we run in a unit, and systemd says that the host is not shutting down. Likewise.
    [[nodiscard]] static bool host_stays_up();
    // Whether our unit is always started again after it exits with this code. Likewise.
    [[nodiscard]] static bool restarts_after(int exit_code);

private:
    std::string status_;
};

}  // namespace agent::host
