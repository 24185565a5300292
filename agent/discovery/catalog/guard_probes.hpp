#pragma once
// Makes the test connections that a Guard asks for.
//
// Fed by:  the guard's owner, which calls wake() when the guard may have taken an instance.
// Thread:  agent.
// Holds:   it sleeps while the guard is idle. After stop(), it no longer touches the guard.

#include "agent/base/host/prober.hpp"
#include "agent/discovery/catalog/guard.hpp"
#include "coord/base/loop.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>

namespace agent::catalog {

class GuardProbes {
public:
    // `prober` null: no instance accepts a connection. `changed`: called while Guard::has_changed().
    GuardProbes(boost::asio::io_context& io,
                host::Prober* prober,
                Guard& guard,
                std::function<void()> changed,
                Guard::Test is_agent_back = {});

    void wake();
    void stop() { loop_.stop(); }

private:
    coord::Task<void> step(coord::Loop::Run run);
    coord::Task<void> try_connection(coord::Loop::Run run, Guard::Probe probe);

    boost::asio::io_context& io_;
    host::Prober* prober_;
    Guard& guard_;
    std::function<void()> changed_;
    Guard::Test is_agent_back_;
    coord::Loop loop_;
};

}  // namespace agent::catalog
