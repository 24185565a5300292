#pragma once
// Takes this host out of service before it shuts down, so that clients leave first.
//
// Fed by:  logind, through ShutdownDelay.
// Read by: Registrar.
// Thread:  agent.
// Holds:   the shutdown waits until all DNS answers with this host's services have expired.
// Fails:   a rejected drain does not delay the shutdown.

#include "agent/base/host/systemd.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <string>

namespace agent::registry {

class ShutdownDrain {
public:
    static constexpr bool has_no_problems = true;

    // How long resolvers may cache an answer with the service.
    using LongestTtl = std::function<std::chrono::seconds(const std::string& service)>;
    // Completes when other sites have the drain, or have had their time.
    using Confirm = std::function<coord::Task<void>()>;

    ShutdownDrain(boost::asio::io_context& io,
                  host::Systemd& systemd,
                  Registrar& registrar,
                  LongestTtl longest_ttl,
                  Confirm confirm = {});

    void start() { delay_->start(); }
    void stop() { delay_->stop(); }

    // Releases the lock when the host may shut down.
    coord::Task<void> drain(host::ShutdownLock lock);
    coord::Task<void> undrain();

private:
    boost::asio::io_context& io_;
    Registrar& registrar_;
    const LongestTtl longest_ttl_;
    const Confirm confirm_;
    const std::unique_ptr<host::ShutdownDelay> delay_;
};

}  // namespace agent::registry
