// Tested by: tests/system/close_dead_test.py
#include "agent/discovery/connections/closer.hpp"

#include "agent/discovery/connections/closing.hpp"
#include "agent/discovery/connections/endpoints.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <unistd.h>
#include <utility>

namespace agent::connections {
namespace {

constexpr std::chrono::seconds pause_after_failed_closing{10};
// An unwanted instance may be wanted again later, so it is retried only for a moment.
constexpr std::chrono::milliseconds pause_before_closing_again{500};
constexpr int closing_retries_max = 4;
// A program connects again at once, so the hook must have left the instance out by then.
constexpr std::chrono::milliseconds hook_goes_first_by{30};

}  // namespace

Closer::Closer(boost::asio::io_context& io, host::HookTable& hook_table, bool is_on)
    : io_(io),
      hook_table_(hook_table),
      is_on_(is_on),
      loop_(io, "close connections", {}, [this](const auto& run) { return close_some(run); }) {}

void Closer::start() {
    if (is_on_) loop_.start();
}

void Closer::close(DeadEndpoints dead) {
    dead_.merge(dead);
    if (!dead_.empty()) loop_.wake();
}

void Closer::close(UnwantedPeers unwanted) {
    unwanted_.merge(unwanted);
    if (!unwanted_.empty()) loop_.wake();
}

// An empty request shows whether closing is possible: at the start, and after a failure.
coord::Task<void> Closer::close_some(coord::Loop::Run run) {
    CloseRequest request{::geteuid(), ::getpid()};
    while (!dead_.empty() && request.dead.size() < dead_endpoints_max)
        request.dead.insert(dead_.extract(dead_.begin()));
    while (!unwanted_.empty() && request.unwanted.size() < dead_endpoints_max)
        request.unwanted.insert(unwanted_.extract(unwanted_.begin()));
    boost::asio::steady_timer pause(io_, hook_goes_first_by);
    co_await pause.async_wait(coord::use_tuple);
    if (run.has_ended()) co_return;
    const auto closed = co_await hook_table_.ask(close_verb, encode(request));
    if (run.has_ended()) co_return;
    if (std::exchange(failure_, closed.error) != closed.error && !closed.value)
        coord::logger("agent.connections").warn("connections not closed why=\"{}\"", failure_);
    if (!dead_.empty() || !unwanted_.empty()) loop_.wake();
    if (!closed.value && !request.unwanted.empty() && ++retries_ <= closing_retries_max) {
        unwanted_.merge(request.unwanted);
        co_return loop_.wake_after(pause_before_closing_again);
    }
    retries_ = 0;
    if (!closed.value) co_return loop_.wake_after(pause_after_failed_closing);
    const bool is_dead = !request.dead.empty();
    if (*closed.value == nothing_closed || (!is_dead && request.unwanted.empty())) co_return;
    coord::logger("agent.connections")
        .info("closed connections to {} instances instances={} first={} {}",
              is_dead                                  ? "dead"
              : request.unwanted.begin()->through == 0 ? "hung"
                                                       : "untagged",
              request.dead.size() + request.unwanted.size(),
              format_endpoint(is_dead ? request.dead.begin()->first : request.unwanted.begin()->to),
              *closed.value);
}

Problems Closer::problems() const {
    if (failure_.empty()) return {};
    return {{.name = "closing_failed",
             .text = "cannot close connections: " + failure_,
             .next_here = "roster resolver status"}};
}

}  // namespace agent::connections
