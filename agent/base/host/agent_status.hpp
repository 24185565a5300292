#pragma once
// How the agent is: says so to systemd and in the log, and feeds the watchdog.
//
// Fed by:  Agent, with the state of the session, of the catalog and of the configuration.
// Read by: `systemctl status`; whoever waits for the agent to be ready.
// Thread:  agent. is_connected() and is_ready() may be called from any thread.
// Holds:   the watchdog is fed only while the threads of the agent and of its core turn.

#include "agent/base/host/ending.hpp"
#include "agent/base/host/service_manager.hpp"
#include "agent/base/model/problem.hpp"
#include "coord/client/client.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <atomic>
#include <chrono>
#include <functional>
#include <string>
#include <utility>

namespace agent::host {

struct AgentStatusOptions {
    std::string node;
    std::string core;       // "embedded", or the ensemble
    bool is_alone = false;  // no other agent can join this one's core
    // Why there is no session yet; empty: unknown.
    std::function<std::string()> core_waits_for;
    // Calls back on the agent's thread as soon as the core's has turned.
    std::function<void(std::function<void()>)> turn_core;
};

class AgentStatus {
public:
    AgentStatus(boost::asio::io_context& io, AgentStatusOptions options);

    // The sockets answer, if only that nothing is known yet. Programs that need names start when
    // systemd hears that we are ready. With `lacks_names`, that waits for the catalog, briefly.
    void start(bool lacks_names = false);
    void stop();

    void on_session_state(coord::SessionState state);
    // The catalog is complete. Returns false if it was before.
    bool became_ready();
    [[nodiscard]] bool is_ready() const { return is_ready_; }
    [[nodiscard]] bool is_connected() const { return is_connected_; }

    // `refused`: the first error in the configuration files, if they are not in force; empty: they are.
    void set_refused(std::string refused) { refused_ = std::move(refused); }
    // Keys whose new values take effect only at the next start, as one text.
    void set_awaiting_restart(std::string keys) { awaiting_restart_ = std::move(keys); }
    [[nodiscard]] Problems problems() const;
    void reloading() { manager_.reloading(); }
    void reloaded();
    void stopping(Ending ending);

private:
    void watch_until_ready(std::chrono::seconds waited);
    [[nodiscard]] std::string what_is_missing() const;
    void say();
    void end_start();
    void arm_watchdog();

    const AgentStatusOptions options_;
    ServiceManager manager_;
    boost::asio::steady_timer unready_;
    boost::asio::steady_timer watchdog_;
    std::string refused_;
    std::string awaiting_restart_;
    bool is_starting_ = false;  // systemd still waits for us
    std::atomic<bool> is_connected_ = false;
    std::atomic<bool> is_ready_ = false;
};

}  // namespace agent::host
