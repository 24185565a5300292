#pragma once
// Removes instances and records made by DNS UPDATE when their lease expires.
//
// Fed by:  Catalog and DynamicNames, with their publications.
// Thread:  agent.
// Holds:   every agent does this. Removals check the znode's version, so each happens exactly once,
//          and never after a renewal. Each agent first waits for a different short time, so that
//          usually one does the work and the others see the result.
// Errors:  none. A failed removal is retried after a second.

#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/dns_updates/names.hpp"
#include "coord/client/client.hpp"

#include <boost/asio/io_context.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::dns_updates {

class LeaseReaper {
public:
    static constexpr bool has_no_problems = true;

    // `node` is this agent's and determines how long it waits. `clock_ms`: milliseconds since 1970.
    LeaseReaper(boost::asio::io_context& io,
                coord::Client& client,
                std::string node,
                std::function<std::int64_t()> clock_ms);
    ~LeaseReaper();
    LeaseReaper(const LeaseReaper&) = delete;
    LeaseReaper& operator=(const LeaseReaper&) = delete;

    void publish(const catalog::Publication& publication);
    void publish(const DynamicPublication& publication);
    void stop();

    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace agent::dns_updates
