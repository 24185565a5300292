#pragma once
// Limits expensive work to a tenth of the agent thread's time.
//
// Fed by:  HttpCheck, which matches untrusted patterns against untrusted bodies.
// Thread:  agent.
// Holds:   after an idle second a tenth of a second of work runs at once; the rest waits.

#include "coord/base/async.hpp"
#include "coord/base/cpu_budget.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>

namespace agent::checks {

class Pace {
public:
    explicit Pace(boost::asio::io_context& io) : io_(io) {}

    coord::Task<bool> run(std::function<bool()> work);

private:
    boost::asio::io_context& io_;
    coord::CpuBudget budget_{10};
};

}  // namespace agent::checks
