#pragma once
// Carries changes of the registrations to their file and to the ensemble. Only the sources of
// Registrar include this.
//
// Thread:  agent.

#include "agent/discovery/expectations/failures.hpp"
#include "agent/discovery/registry/earlier_release.hpp"
#include "agent/discovery/registry/local_services_file.hpp"
#include "agent/discovery/registry/name_conflict.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/loop.hpp"
#include "coord/base/owner.hpp"
#include "coord/recipe/changes.hpp"
#include "coord/recipe/reconciler.hpp"

namespace agent::registry {

struct Registrar::State : std::enable_shared_from_this<Registrar::State> {
    State(boost::asio::io_context& io,
          host::Threads& threads,
          coord::Client& of_agent,
          RegistrarOptions given);

    [[nodiscard]] std::filesystem::path file_path() const;
    [[nodiscard]] Rejection not_committed(const std::string& what) const;
    void add_write_metrics();
    std::optional<std::string> wanted(const std::string& path);
    [[nodiscard]] bool lacks_parent(std::string_view path) const;
    void write_lines();
    void apply();
    void set_drained(const Drained& drained, const std::vector<std::string>* changed);
    coord::Task<Verdict> drain_here(std::string id, std::optional<TimedDrain> drain);
    Verdict drain_without_core(const std::string& id, std::optional<TimedDrain> drain);
    void end_unpublished_drains();
    [[nodiscard]] std::string path_of_service(const std::string& id) const;
    [[nodiscard]] std::string path_of_check(const std::string& id) const;
    coord::Task<Verdict> commit(Verdict refused, std::string path, std::string what);
    coord::Task<Verdict> keep();
    void tell_checks_soon(std::set<std::string> ids);
    void confirm_drains();
    void sync_outputs();

    RegistrarOptions options;
    coord::Client& client;
    coord::Owner owner;
    Registrations registrations;
    RegistrationsFile file;
    EarlierRelease earlier;
    NameConflict conflict;
    coord::Reconciler reconciler;
    Drains drains;
    expectations::FailureReports failures;
    coord::Changes tag_answers;
    bool is_shutting_down = false;
    bool host_stays_up = false;
    std::chrono::steady_clock::time_point saved_at;
    bool has_booted = false;
    bool drains_confirmed = true;
    coord::SessionState session = coord::SessionState::connecting;
    // Nothing is written until then: a drained service must never appear in an answer.
    bool drained_known = false;
    std::set<std::string> late_reports;   // ids of checks whose reported health is not committed
    std::set<std::string> unwritten;      // keys of the file, during apply()
    std::set<std::string> untold_checks;  // ids
    std::function<void(const std::set<std::string>&)> checks_changed;
    std::function<void(std::string_view path)> writes;
    std::function<bool(std::string_view name)> is_new_service;
    std::function<void(const std::string&)> registered;
    std::function<void(const std::string&)> ttl_reported;
    std::function<void(const Failing&)> failing;
    coord::MetricSet metrics;
    coord::Gauge service_count{
        metrics, "roster_registrar_services", "Services registered with this agent."};
    coord::Gauge check_count{
        metrics, "roster_registrar_checks", "Checks registered with this agent."};
    coord::Fault unrestored{"agent.registrar", "registration_lost", coord::Severity::notice};
    coord::Counter rejected{metrics,
                            "roster_registrar_rejected_total",
                            "Registrations, deregistrations and check reports rejected."};
    coord::Counter outputs_cut{metrics,
                               "roster_registrar_outputs_cut_total",
                               "Outputs of checks cut short because all together are too large."};
    coord::Counter flips{
        metrics, "roster_registrar_check_flips_total", "Changes in the health of a check."};
    coord::Gauge name_taken{metrics,
                            "roster_registrar_name_taken",
                            "1 while another agent uses this node's name: nothing is registered."};
    coord::Loop telling_checks;
    coord::Loop syncing_outputs;
    coord::Loop confirming_drains;
    coord::Loop ending_drains;
    coord::Loop raising_weights;
};

}  // namespace agent::registry
