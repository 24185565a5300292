#pragma once
// Tells a person about problems and their ends, with the command of [alerts].
//
// Fed by:  Alerter, on the master; MajorityWatch, on each agent that may become the master.
// Thread:  agent; the commands are processes of their own.
// Holds:   the command gets one alert as JSON on its standard input. No shell runs it. It is
//          killed at its timeout, and at most four run at a time.
// Fails:   a failure is counted and logged, and the command is tried again after a minute.

#include "agent/base/config/settings/alerts.hpp"
#include "agent/base/host/programs.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "coord/base/metrics.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::alerts {

// {"state":"found","id":"web/1@host1","kind":"hung","service":"web",…}; for an end: "ended".
std::string encode_alert(const bulletins::Alert& alert);

class Alerts {
public:
    Alerts(boost::asio::io_context& io, host::Programs& programs, config::AlertsConfig config);
    ~Alerts();
    Alerts(const Alerts&) = delete;
    Alerts& operator=(const Alerts&) = delete;

    void configure(config::AlertsConfig config);
    [[nodiscard]] bool is_on() const;  // there is a command
    [[nodiscard]] std::chrono::milliseconds after() const;
    // Calls `told` when the command has succeeded. Does nothing without a command, and while one
    // runs or waits for this alert.
    void tell(const bulletins::Alert& alert, std::function<void()> told);
    void stop();
    [[nodiscard]] Problems problems() const;
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::alerts
