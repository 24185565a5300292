#pragma once
// Sends the problems of the overview to [alerts], while this agent is the master.
//
// Fed by:  a Picture of its own, once a second; the bulletins of the master before.
// Read by: a person, through Alerts; the next master, through BulletinStore.
// Thread:  agent.
// Holds:   without a command or without the core it does nothing, so no alert begins or ends.

#include "agent/cluster/bulletins/bulletin_store.hpp"
#include "agent/status/alerts/alerts.hpp"
#include "agent/status/overview/overview.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

namespace agent::alerts {

struct AlerterOptions {
    std::function<overview::Overview()> look;  // with all lines
    std::function<std::int64_t()> clock_ms;    // since 1970
    std::chrono::milliseconds pause{1000};     // before each review
    std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
};

class Alerter {
public:
    Alerter(boost::asio::io_context& io,
            bulletins::BulletinStore& bulletins,
            Alerts& alerts,
            AlerterOptions options);
    ~Alerter();
    Alerter(const Alerter&) = delete;
    Alerter& operator=(const Alerter&) = delete;

    // A duty of the master.
    void begin(coord::Zxid fence);
    void end();
    void publish(const bulletins::Bulletins& bulletins);

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::alerts
