#pragma once
// Tells this agent's catalog which hosts the servers have marked as silent.
//
// Fed by:  the bulletins of the servers.
// Read by: the catalog; SilentHostWatch, which counts how often a host is marked.
// Thread:  agent.
// Holds:   a mark counts after the longer `guard.silent_after` of its server and of this agent. The
//          marks of a silent server do not count, because it cannot end them. Nor does a mark of this
//          agent's own host, nor any mark after ten seconds without the core.

#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "coord/base/loop.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <string>

namespace agent::silent_hosts {

class Marks {
public:
    static constexpr bool has_no_problems = true;

    // `on_marked` may be empty.
    Marks(boost::asio::io_context& io,
          catalog::Catalog& catalog,
          std::function<void(const std::string& host)> on_marked);

    void start() { applying_.start_asleep(); }
    void stop() { applying_.stop(); }
    void on_session_state(coord::SessionState state);
    void publish(const bulletins::Bulletins& bulletins);

private:
    void apply();

    catalog::Catalog& catalog_;
    const std::function<void(const std::string&)> on_marked_;
    std::map<std::string, coord::Loop::Time> counts_from_;  // by host
    coord::Zxid changed_at_{};
    coord::Loop::Time outdated_at_ = coord::Loop::Time::max();
    coord::Loop applying_;
};

}  // namespace agent::silent_hosts
