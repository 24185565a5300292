// Tested by: tests/system/guard_test.py
#include "agent/discovery/catalog/guard_probes.hpp"

#include <chrono>
#include <utility>

namespace agent::catalog {

GuardProbes::GuardProbes(boost::asio::io_context& io,
                         host::Prober* prober,
                         Guard& guard,
                         std::function<void()> changed,
                         Guard::Test is_agent_back)
    : io_(io),
      prober_(prober),
      guard_(guard),
      changed_(std::move(changed)),
      is_agent_back_(std::move(is_agent_back)),
      loop_(io, "guard", {.pace = std::chrono::milliseconds(250)}, [this](const auto& run) {
          return step(run);
      }) {
    loop_.start_asleep();
}

void GuardProbes::wake() {
    if (!guard_.is_idle()) loop_.wake();
}

coord::Task<void> GuardProbes::step(coord::Loop::Run run) {
    if (run.has_ended()) co_return;
    for (auto& probe : guard_.take_due(std::chrono::steady_clock::now(), is_agent_back_))
        coord::spawn(io_, "guard probe", try_connection(run, std::move(probe)));
    if (guard_.has_changed()) changed_();
    wake();
}

coord::Task<void> GuardProbes::try_connection(coord::Loop::Run run, Guard::Probe probe) {
    const host::PortTest test{probe.to, Guard::probe_timeout};
    host::PortResult tried;
    if (!run.has_ended() && prober_ != nullptr) tried = co_await prober_->test(test);
    if (run.has_ended()) co_return;
    guard_.report(probe, tried.answer == host::PortAnswer::open, std::chrono::steady_clock::now());
    // A change costs the owner time for all held instances, so with many it waits for the next step.
    // The results of one round together cost the square of their number, so the threshold is low.
    constexpr int few = 50;
    if (guard_.has_changed() && guard_.count() < few) changed_();
}

}  // namespace agent::catalog
