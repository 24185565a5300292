#include "agent/discovery/registry/shutdown_drain.hpp"

#include "coord/base/log.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <optional>
#include <utility>

namespace agent::registry {

ShutdownDrain::ShutdownDrain(boost::asio::io_context& io,
                             host::Systemd& systemd,
                             Registrar& registrar,
                             LongestTtl longest_ttl,
                             Confirm confirm)
    : io_(io),
      registrar_(registrar),
      longest_ttl_(std::move(longest_ttl)),
      confirm_(std::move(confirm)),
      delay_(systemd.make_shutdown_delay(
          io,
          {.begins = [this](auto lock) { coord::spawn(io_, "shutdown", drain(std::move(lock))); },
           .failed = [this] { coord::spawn(io_, "no shutdown", undrain()); }})) {}

coord::Task<void> ShutdownDrain::drain(host::ShutdownLock lock) {
    coord::logger("agent").info("draining the host: it is shutting down");
    Drain drain{.reason = "the host is shutting down"};
    if (co_await registrar_.drain_for_shutdown(std::move(drain))) co_return;
    if (confirm_) co_await confirm_();
    std::chrono::milliseconds last{0};
    for (const auto& [id, service] : registrar_.services())
        last = std::max(last, agents_follow_within + longest_ttl_(service.definition.name));
    boost::asio::steady_timer answers_expire(io_, last);
    co_await answers_expire.async_wait(coord::use_tuple);
    lock.reset();
    coord::logger("agent").info("host drained: shutdown can proceed");
}

coord::Task<void> ShutdownDrain::undrain() { co_await registrar_.drain_for_shutdown(std::nullopt); }

}  // namespace agent::registry
