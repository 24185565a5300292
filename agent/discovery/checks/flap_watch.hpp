#pragma once
// Reports the instances of this host that fail again and again, and may keep them out for a while.
//
// Fed by:  Registrar, with each failure; the gate, with planned work; Catalog, with the other
//          instances of their services.
// Read by: `roster status`; Registrar, which gives an instance that is kept out a critical check.
// Thread:  agent.
// Holds:   an instance does not fail while it is drained, has a permit, or was told to stop. It is
//          kept out only while it has a stand-in. If this agent cannot publish the end of that,
//          verdict::select() takes the instance back. A restart of the agent forgets all counts.

#include "agent/base/model/problem.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/checks/flap_book.hpp"
#include "agent/discovery/gate/planned_work.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "coord/base/loop.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstdint>
#include <functional>

namespace agent::checks {

struct FlapWatchOptions {
    const CheckRunner& runner;
    const catalog::Catalog& catalog;
    std::function<std::int64_t()> clock_ms;     // the cluster's
    std::chrono::milliseconds time_out_max{0};  // checks.keep_flapping_out
};

class FlapWatch {
public:
    FlapWatch(boost::asio::io_context& io,
              registry::Registrar& registrar,
              FlapWatchOptions options);

    void start();
    void stop() { reviewing_.stop(); }
    void publish(const catalog::Publication& publication);
    void publish(const gate::PlannedWork& planned) { planned_ = planned; }
    [[nodiscard]] Problems problems() const { return problems_; }

private:
    void note(const registry::Failing& failing);
    void review();

    registry::Registrar& registrar_;
    const FlapWatchOptions options_;
    gate::PlannedWork planned_;
    FlapBook book_;
    Problems problems_;
    bool is_any_due_out_ = false;  // It is kept out, or would be if it had a stand-in.
    coord::Loop reviewing_;
};

}  // namespace agent::checks
