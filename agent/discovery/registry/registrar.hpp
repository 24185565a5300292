#pragma once
// Registers this agent's services and checks. Nothing else writes them below /services. Entries
// without an agent are written by external_entries and DynamicEntries.
//
// Fed by:  http, config, CLI (through http), with definitions; CheckRunner, with check results.
// Read by: http (agent/services, agent/discovery/checks), CheckRunner (on_checks_changed).
// Thread:  agent. Other threads co_spawn onto it.
// Holds:   a registration does not change the catalog: the change comes back through the watch. The
//          znodes of this node converge to its registrations, whatever happens: reconnects, expired
//          sessions, restarts, writes of other clients. API registrations and the last status of
//          every check survive a restart (registrations.json in the data directory). A definition
//          is on disk before its registration completes.
// Fails:   a Rejection, whose kind http/json maps to an HTTP status.

#include "agent/base/host/ending.hpp"
#include "agent/base/host/threads.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/registry/drains.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "coord/base/async.hpp"
#include "coord/base/metrics.hpp"
#include "coord/client/client.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::registry {

struct RegistrarOptions {
    NodeRecord node;                 // this node: name, id, address, datacenter, meta, version
    std::filesystem::path data_dir;  // for registrations.json; empty: nothing is stored
    std::size_t services_max = 100'000;
    std::size_t checks_max = 200'000;
    Outputs outputs = Outputs::first_lines;
    // How often changed outputs are published, and the znodes are compared with the registrations.
    std::chrono::milliseconds output_sync_interval{300'000};
    std::chrono::milliseconds patience{5'000};  // for the ensemble to take a write
    std::function<std::int64_t()> clock_ms;     // milliseconds since 1970
    deadlines::DeadlineKeeper* deadlines =
        nullptr;                  // null: this agent ends no drain that the core has
    std::string moved_from = {};  // the host's address before this start, if it has lost that
    coord::Zxid saved_at{};  // of the saved catalog; it tells whether the core was restored since
    std::function<host::BootStamp()> boot_clock = [] { return host::BootStamp(); };
};

// An instance, or the node, that is about to fail: by a critical check, or by its deregistration.
struct Failing {
    std::string service_id;  // empty: the node
    std::optional<Check> check = {};
    std::string end = {};  // without a check: why it is deregistered
};

class Registrar {
public:
    Registrar(boost::asio::io_context& io,
              host::Threads& threads,
              coord::Client& client,
              RegistrarOptions options);
    ~Registrar();
    Registrar(const Registrar&) = delete;
    Registrar& operator=(const Registrar&) = delete;

    // Reads registrations.json, and throws std::runtime_error if it is malformed. Restores the
    // services that the configuration last declared, until apply_config() replaces them: call that
    // soon, even with empty lists.
    void start();
    // Answers all waiting callers. The znodes stay until the session ends.
    void stop();
    // Before that, completes what agents of earlier releases read.
    coord::Task<void> stop(host::Ending ending);
    // Announces the end of the session, and removes this host's services from the ensemble, but not
    // from disk. Returns whether there were any. Call it after stop() and before the session ends:
    // so others know that the host leaves and is not lost.
    coord::Task<bool> withdraw();
    // Makes withdraw() tell the others that the host's programs go on without an agent.
    void note_host_stays_up();
    // Call it with every state of the client's session. `expired` and a new `connected` register
    // everything again.
    void on_session_state(coord::SessionState state);

    // Registers the service, or replaces the one with its id. Keeps the existing checks unless
    // `replace_checks`; a check that is registered again keeps its status. Completes when
    // committed. After `patience` it fails as `unavailable`, but the service is registered and the
    // write is retried. The other writes do the same, except where noted.
    coord::Task<Verdict>
    register_service(ServiceDefinition service, Source source, bool replace_checks);
    coord::Task<Verdict>
    register_service(ServiceDefinition service, Source source, bool replace_checks, Owner owner);
    coord::Task<Verdict> deregister_service(std::string id);
    // Like deregister_service(), but keeps the service's drain for its next registration.
    coord::Task<Verdict> withdraw_service(std::string id);
    // Call it just before an unintended deregistration: "its unit failed". If this is
    // the last instance, its service is then missed.
    void report_failure(const std::string& id, std::string why);
    // Drains a service or a whole host, or ends the drain if `drain` is empty. An empty node means
    // this host. Another host's agent follows soon. Deregistration ends a service's drain.
    // Without the core, a change on this host takes effect here and is stored; it fails as
    // `unpublished` if the core is not back within `patience`. One on another host is refused.
    coord::Task<Verdict> drain(DrainTarget target, std::optional<TimedDrain> drain);
    // Drains this host while it shuts down. The drain ends with this process, or with a call
    // without `drain`.
    coord::Task<Verdict> drain_for_shutdown(std::optional<Drain> drain);
    coord::Task<Verdict> register_check(CheckDefinition check, Source source);
    coord::Task<Verdict> deregister_check(std::string id);
    // Sets the status of a TTL check and restarts its time to live. Waits for the ensemble only if
    // the health changed. Fails as `unavailable` if that is not committed after `patience`, and at
    // once if the report is repeated before it is.
    coord::Task<Verdict> report_ttl(std::string id, CheckStatus status);
    // Applies everything that the configuration declares, as a diff. Rejected entries stay as they
    // were, and the verdict has a line for each. Completes when it is on disk, without waiting for
    // the ensemble.
    coord::Task<Verdict> apply_config(std::vector<ServiceDefinition> services,
                                      std::vector<CheckDefinition> node_checks,
                                      Undeclared undeclared = Undeclared::removed);
    // catalog/register and catalog/deregister: entries without an agent, see external_entries.hpp.
    coord::Task<Verdict> register_external(std::optional<NodeRecord> node,
                                           std::optional<InstanceRecord> instance,
                                           std::vector<Check> checks);
    coord::Task<Verdict>
    deregister_external(std::string node, std::string service_id, std::string check_id);
    // For a source that owns such instances: see replace_external().
    coord::Task<Verdict> set_external(std::string path, std::optional<InstanceRecord> instance);

    // See tag_request.hpp.
    coord::Task<Verdict> override_tags(std::string id, std::vector<std::string> tags);

    // Sets a status that has passed the thresholds. Publishes it at once if the health changed.
    void set_check_status(const std::string& check_id, CheckStatus status);
    // Publishes what this agent notices about its host, if that changed.
    void set_problems(Problems problems, std::map<std::string, std::string> conditions);
    // Replaces the services that are critical until they have their files: reasons by name or id.
    void set_awaiting_files(std::map<std::string, std::string> reasons);
    // Makes the service critical with this reason; an empty one ends that.
    // `start_period`: for so long, that is a part of its start.
    void set_unreachable(const std::string& id,
                         std::string reason,
                         std::chrono::milliseconds start_period = {});
    // The service must be registered. One that has expired is deregistered, but keeps its drain. If
    // a file or a unit declares it, only its znode is removed.
    void set_seen_port(const std::string& id, SeenPort seen);
    void expect_restart(const std::string& id);                     // see Registrations
    void set_kept_out(std::map<std::string, std::string> reasons);  // see Registrations
    void set_withheld_tags(WithheldTags tags);                      // see Registrations

    // Called when a service has been registered, also if it has not changed.
    void on_registered(std::function<void(const std::string& id)> told);
    // Called before a check becomes critical or reveals a crash, before a closed port counts as
    // lasting, and by report_failure(). `told` must not change the registrations.
    void on_failing(std::function<void(const Failing&)> told);
    // Set it before start(). Called with the ids of the checks that are new, gone or defined
    // differently, once for all changes in a turn of the event loop.
    void on_checks_changed(std::function<void(const std::set<std::string>& ids)> told);
    // How long a TTL check may still go without a report. Time while the agent was down counts.
    [[nodiscard]] std::chrono::milliseconds ttl_left(const std::string& check_id) const;
    // Called when a TTL check was reported, to restart its time to live.
    void on_ttl_reported(std::function<void(const std::string& check_id)> told);
    // Sets a function that says whether no host has this service yet, as far as it knows.
    void set_is_new_service(std::function<bool(std::string_view name)> is_new);
    // Called before a znode of this host is written or removed.
    void on_write(std::function<void(std::string_view path)> told);

    [[nodiscard]] const LocalServices& services() const;
    [[nodiscard]] const LocalChecks& checks() const;
    [[nodiscard]] std::vector<std::string> checks_of(const std::string& service_id) const;  // ids
    // When the registrations that start() has restored were last saved; 0: there were none.
    [[nodiscard]] std::chrono::steady_clock::time_point saved_at() const;
    // Whether the host has booted since then.
    [[nodiscard]] bool has_booted() const;
    [[nodiscard]] const NodeRecord& node() const;
    [[nodiscard]] const Drained& drained() const;  // on this host
    // Whether anything is drained on that host, even while its agent is not running.
    [[nodiscard]] bool has_drains(const std::string& node) const;
    // The worst of the service's checks and the node's; critical while drained.
    [[nodiscard]] Health service_health(const std::string& id) const;
    [[nodiscard]] LocalService with_current_tags(LocalService service) const;  // see Registrations
    // The instance as this agent publishes it.
    [[nodiscard]] std::optional<InstanceRecord> find_instance(const std::string& id) const;
    // Whether everything registered here is in the ensemble.
    [[nodiscard]] bool settled() const;
    // Returns false if that has not happened within `patience`.
    coord::Task<bool> await_settled(std::chrono::milliseconds patience);
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;
    [[nodiscard]] Problems problems() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::registry
