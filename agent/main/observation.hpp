#pragma once
// Connects what observes this host and the ill ones with the parts of the agent that know of them.
//
// Fed by:  Parts, with publications and the states of the session; Master, whose duties the
//          investigation and the alerts are.
// Read by: http, which asks hosts for their facts.
// Thread:  agent. metrics() may be called from any thread.
// Holds:   it decides nothing: see agent/status/overview.

#include "agent/main/groups.hpp"
#include "agent/status/alerts/alerter.hpp"
#include "agent/status/alerts/alerts.hpp"
#include "agent/status/diagnosis/ill_list.hpp"
#include "agent/status/diagnosis/investigation.hpp"
#include "agent/status/diagnosis/witness.hpp"
#include "agent/status/overview/host_watch.hpp"
#include "agent/status/overview/picture.hpp"
#include "agent/status/overview/questions.hpp"

#include <optional>
#include <string>
#include <vector>

namespace agent::main {

class Observation {
public:
    Observation(const Identity& self,
                const Knowledge& known,
                const OwnServices& own,
                extension::Master& master);

    // Whether it can ask other hosts for their facts.
    [[nodiscard]] bool asks_hosts() { return questions_options().certificate.has_value(); }

    void start();
    void stop();
    void on_session_state(coord::SessionState state);
    void publish(const catalog::Publication& publication);
    // Only the alerts get other sites. Call it with the saved catalog, too.
    void publish_all_sites(const catalog::Publication& publication);
    void publish(const bulletins::Bulletins& bulletins);
    void publish(const expectations::Expectations& expectations);
    void publish(const gate::PlannedWork& planned);

    void restore(const catalog::Publication& saved) { ill_.publish(saved); }
    void begin(coord::Zxid fence);
    void end();

    void configure(const config::AlertsConfig& alerts) { alerts_.configure(alerts); }
    [[nodiscard]] alerts::Alerts& alert_command() { return alerts_; }
    [[nodiscard]] overview::Questions& questions() { return questions_; }
    [[nodiscard]] overview::HostWatch& this_host() { return host_; }
    [[nodiscard]] std::vector<coord::Metric> metrics() const;
    [[nodiscard]] Problems problems() const;

    // For modules. An empty id stands for the host.
    coord::Task<diagnosis::Sighting> examine(const std::string& service_id);
    [[nodiscard]] bool has_full_disk() const { return host_.has_full_disk(); }
    [[nodiscard]] const diagnosis::IllList& ill() const { return ill_; }

private:
    [[nodiscard]] overview::HostWatchOptions host_options(const extension::Master& master);
    [[nodiscard]] alerts::AlerterOptions alerter_options();
    [[nodiscard]] diagnosis::WitnessOptions witness_options();
    [[nodiscard]] diagnosis::InvestigationOptions
    investigation_options(extension::Master& master) const;
    [[nodiscard]] overview::QuestionsOptions questions_options();
    [[nodiscard]] coord::Task<coord::Error> try_write() const;
    void look_at_process(const std::string& service_id, diagnosis::Sighting& saw) const;

    const Identity& self_;
    const Knowledge& known_;
    const OwnServices& own_;
    bool is_core_at_risk_ = false;  // one more failure ends its writes
    // For the alerts, if this agent may become the master. That of HTTP has another thread.
    std::optional<overview::Picture> picture_;
    diagnosis::IllList ill_;
    overview::HostWatch host_;
    diagnosis::Witness witness_;
    alerts::Alerts alerts_;
    alerts::Alerter alerter_;
    diagnosis::Investigation investigation_;
    overview::Questions questions_;
};

}  // namespace agent::main
