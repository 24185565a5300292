#pragma once
// Tells a person about findings and their ends, with the command of [alerts].
//
// Fed by:  Investigation, on the master.
// Thread:  agent; the commands are processes of their own.
// Holds:   the command gets one finding as JSON on its standard input. No shell runs it. It is
//          killed at its timeout, and at most four run at a time.
// Fails:   a failure is counted and logged, and the command is tried again after a minute.

#include "agent/base/config/settings/alerts.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "coord/base/metrics.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::alerts {

// {"state":"found","id":"web/1@host1","kind":"hung","service":"web",…}; for an end: "ended".
std::string encode_alert(const bulletins::Finding& finding);

class Alerts {
public:
    Alerts(boost::asio::io_context& io, config::AlertsConfig config);
    ~Alerts();
    Alerts(const Alerts&) = delete;
    Alerts& operator=(const Alerts&) = delete;

    void configure(config::AlertsConfig config);
    [[nodiscard]] bool is_on() const;  // there is a command
    // Calls `told` when the command has succeeded. Does nothing without a command, and while one
    // runs or waits for this finding.
    void tell(const bulletins::Finding& finding, std::function<void()> told);
    void stop();
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::alerts
