#pragma once
// Runs an agent with threads and sockets, and stops, reloads or restarts it on request.
//
// Fed by:  main or the simulator, with the configuration and signals; the routes that reload,
//          restart and leave.
// Thread:  agent: the thread that calls run().
// Fails:   the constructor throws if a part cannot start. An exception that escapes later aborts
//          the process.

#include "agent/base/config/config_files.hpp"
#include "agent/base/host/ending.hpp"
#include "agent/base/host/environment.hpp"
#include "agent/base/net/kept_sockets.hpp"
#include "agent/extension/program.hpp"
#include "agent/main/agent.hpp"
#include "agent/main/socket_faces.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace agent::main {

class Daemon {
public:
    // `refused`: why the configuration in the files is not used; usually empty. `program`
    // must outlive the daemon.
    Daemon(const host::Environment& environment,
           const extension::Program& program,
           config::ConfigFiles config_files,
           config::Config config,
           std::string refused);

    enum class End { exit, start_again };

    // Runs until a signal, or until it is told to leave or to restart.
    End run();
    void take_signal(int signal);  // SIGINT, SIGTERM or SIGHUP

private:
    [[nodiscard]] bool is_service() const { return sockets_ && !config_files_.is_dev(); }
    void add_commands(http::ServerOptions& options);
    coord::Task<http::Reloaded> reload();

    [[nodiscard]] host::Ending ending() const;
    void stop(const std::string& why, host::Ending ending);
    void start_again(const std::string& why);
    coord::Task<void> take_down(host::Ending ending);

    config::ConfigFiles config_files_;
    boost::asio::io_context& io_;
    boost::asio::steady_timer restart_{io_};
    End end_ = End::exit;
    bool replaces_itself_ = false;  // under a unit that would not restart it
    std::optional<std::chrono::steady_clock::time_point> stopping_since_;
    std::set<std::string> stored_sockets_;       // names of the sockets that systemd keeps
    std::unique_ptr<net::KeptSockets> sockets_;  // only as a service of systemd
    SocketFaces faces_;
    Agent agent_;
};

// Runs a Daemon with the Environment of Linux and the signals of this process.
Daemon::End run_on_linux(const extension::Program& program,
                         config::ConfigFiles config_files,
                         config::Config config,
                         std::string refused);

}  // namespace agent::main
