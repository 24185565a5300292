#pragma once
// The services and checks registered with this agent, and the znodes and file lines they result in.
//
// Fed by:  Registrar, one change at a time; registrations.json at the start.
// Read by: Registrar, for the content of the znodes and of the file.
// Thread:  agent. No I/O and no clock.
// Holds:   a check belongs to a service registered here, or to the node. A check keeps its status
//          when it is registered again. Every change is in take_changes() exactly once.
// Fails:   a Rejection; nothing has changed then.
// Source:  Consul's agent: ids, messages, and what a re-registration keeps.

#include "agent/base/model/service.hpp"
#include "agent/discovery/registry/drained.hpp"
#include "agent/discovery/registry/local_service.hpp"
#include "agent/discovery/registry/warm_up.hpp"
#include "coord/client/ephemeral_room.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::registry {

struct Rejection {
    enum class Kind {
        invalid,      // 400
        not_found,    // 404
        wrong_kind,   // 500: "CheckID … does not have associated TTL"
        limit,        // 429: too many services or checks
        unavailable,  // 500: the coordination core refused the write
        unpublished,  // 500: it is in force on this host, and waits for the core
        forbidden,    // 403: the caller lacks a right
    };
    Kind kind{};
    std::string message;  // the whole plain-text body
};

// How an agent divides the room of its session. The rest is for a dozen znodes named after the node.
inline constexpr std::size_t services_session_percent = 85;
inline constexpr std::size_t progress_session_percent = 10;

// Empty means success.
using Verdict = std::optional<Rejection>;

struct Changes {
    std::set<std::string> paths;       // znodes whose content should change
    std::set<std::string> keys;        // changed lines of the file
    std::set<std::string> checks;      // ids of those that are new, gone or defined differently
    std::set<std::string> registered;  // ids of services, also of those that stay the same
};

using WithheldTags =
    std::set<std::pair<std::string, std::string>>;  // service id, tag in lower case

enum class Outputs { first_lines, whole };  // of checks, in znodes

// For the outputs of all checks together. Above it, outputs are truncated; those over 4 KiB already
// above half of it.
inline constexpr std::size_t kept_outputs_bytes_max = std::size_t{64} << 20U;

// How to treat services and checks that no file declares any more.
enum class Undeclared { removed, kept };

// The critical check of a service while nothing listens on its port.
Check closed_port_check(const ServiceDefinition& service, const SeenPort& seen);

class Registrations {
public:
    // With Outputs::first_lines other hosts see only the first line of each output.
    Registrations(NodeRecord node,
                  std::size_t services_max,
                  std::size_t checks_max,
                  Outputs outputs = Outputs::first_lines);

    // It measures the time to live of checks.
    void set_boot_clock(std::function<host::BootStamp()> clock) { boot_clock_ = std::move(clock); }
    // Limits the paths of all services together. Those that are registered already stay.
    void set_room(coord::EphemeralRoom room) { room_ = room; }
    [[nodiscard]] bool fits_room() const { return room_.holds(services_.size(), path_bytes_); }
    // Fills in defaults and validates. Keeps existing checks unless `replace_checks`.
    Verdict
    put_service(ServiceDefinition service, Source source, bool replace_checks, std::int64_t now_ms);
    // Rejects users who would own more services or checks than are still free. Root is exempt.
    [[nodiscard]] Verdict refuse_user(const ServiceDefinition& service, const Owner& owner) const;
    void set_owner(const std::string& id, Owner owner);
    // Replaces the tags of a service that allows it, until it is registered with other tags.
    Verdict override_tags(const std::string& id, std::vector<std::string> tags);
    Verdict remove_service(const std::string& id);
    Verdict put_check(CheckDefinition check, Source source, std::int64_t now_ms);
    Verdict remove_check(const std::string& id);
    // Replaces all drains. They may name services that are not registered now.
    void set_drained(const Drained& drained);
    // Changes a single service's drain. Its line in the file is short, however many are drained.
    void set_drained(const std::string& service_id, std::optional<TimedDrain> drain);
    // Writes the line with all drains, which earlier releases read. It replaces those of single ones.
    void list_drains();
    // Drains the host for a shutdown, or ends that drain. A regular drain of the host takes
    // precedence. A restart forgets it.
    void set_shutdown(std::optional<Drain> drain);
    // See NodeRecord.
    void set_problems(Problems problems, std::map<std::string, std::string> conditions);
    // Services that wait for their files, by name or id, with the reason. They get a critical
    // check, also if they are registered later. A restart forgets them.
    void set_awaiting_files(std::map<std::string, std::string> reasons);
    // Gives the service a critical check with this reason, also if it is registered later. An empty
    // reason ends that, and so does a restart.
    // `start_period`: for so long, that is a part of its start.
    void set_unreachable(const std::string& id,
                         std::string reason,
                         std::chrono::milliseconds start_period = {});
    // Replaces the services that are kept out because they flap: reasons by id. They get a critical
    // check, also if they are registered later. A restart forgets them.
    void set_kept_out(std::map<std::string, std::string> reasons);
    // Replaces the tags that services lack although their checks give them. A restart forgets them.
    void set_withheld_tags(WithheldTags tags);
    // While its port is closed, the service has a critical check, unless set_unreachable() has given
    // it one. A new address or port starts with nothing seen.
    void set_seen_port(const std::string& id, SeenPort seen);
    // The service's program is about to be deregistered and started again. If it has listened, its
    // next registration begins with a closed port.
    void expect_restart(const std::string& id);
    // Replaces the host's former address in the services and checks that the API has registered.
    void move_from(const std::string& former);
    // Replaces everything that files declared before. A rejected entry stays as it was; the others
    // are applied.
    Verdict apply_config(std::vector<ServiceDefinition> services,
                         std::vector<CheckDefinition> node_checks,
                         std::int64_t now_ms,
                         Undeclared undeclared = Undeclared::removed);

    // Changed outputs are published later, in batches. The first output is published at once,
    // because it says why a check that has never passed fails.
    enum class StatusChange { none, output, first_output, health };
    StatusChange set_status(const std::string& id, CheckStatus status);
    // Restarts a TTL check's time to live. ttl_left() returns the rest, even after the agent
    // restarts.
    void restart_ttl(const std::string& check_id, std::int64_t now_ms);
    [[nodiscard]] std::chrono::milliseconds ttl_left(const std::string& check_id,
                                                     std::int64_t now_ms) const;
    // The paths of the znodes with outdated outputs.
    [[nodiscard]] std::set<std::string> take_stale_outputs();

    // Takes the steps of warm-ups that are due.
    void raise_weights();
    [[nodiscard]] std::optional<std::chrono::milliseconds> time_to_next_weight() const;

    Changes take_changes();
    // Returns the content that the znode should have; nothing if it should not exist. The content
    // counts as published from now on.
    std::optional<std::string> znode(const std::string& path);
    // Returns the content of the node's znode that announces the end of this agent's session.
    [[nodiscard]] std::string farewell(bool host_stays_up) const;
    // Confirms that an unwanted znode is gone.
    void confirm_gone(const std::string& path);

    // Write all lines of the file, return one, and read them back. restore() skips lines that it
    // cannot read, and returns the reasons. Afterwards every path is in take_changes().
    void each_line(const std::function<void(std::string_view, std::string_view)>& write) const;
    [[nodiscard]] std::optional<std::string> line(const std::string& key) const;
    std::vector<std::string> restore(const std::map<std::string, std::string>& lines);

    [[nodiscard]] const LocalServices& services() const { return services_; }
    [[nodiscard]] const LocalChecks& checks() const { return checks_; }
    // The ids, in order; those of the node for an empty `service_id`.
    [[nodiscard]] std::vector<std::string> checks_of(const std::string& service_id) const;
    [[nodiscard]] const NodeRecord& node() const { return node_; }
    [[nodiscard]] const Drained& drained() const { return drained_; }
    [[nodiscard]] Health service_health(const std::string& id) const;
    [[nodiscard]] InstanceRecord instance(LocalService service) const;
    // Returns the service with the tags that it has now, after an override and its checks.
    [[nodiscard]] LocalService with_current_tags(LocalService service) const;
    [[nodiscard]] std::string path_of(const LocalService& service) const;
    [[nodiscard]] std::string own_path() const { return node_path(node_.name); }

private:
    struct Usage {
        std::size_t services = 0;
        std::size_t checks = 0;  // of these services
    };

    void forget_config(const std::set<std::string>& but_services,
                       const std::set<std::string>& but_checks);
    [[nodiscard]] Verdict refuse_service(const ServiceDefinition& service, bool replace) const;
    [[nodiscard]] bool has_room_for(const ServiceDefinition& service) const;
    [[nodiscard]] static Rejection over_limit(std::string_view what, std::size_t max);
    void store_service(ServiceDefinition service, Source source, std::int64_t now_ms);
    void renew(LocalService& local, const ServiceDefinition& service, std::int64_t now_ms);
    void store_check(CheckDefinition check, std::int64_t now_ms);
    void attach(const CheckDefinition& check);
    void detach(const CheckDefinition& check);
    void restart_ttl(const CheckDefinition& check, std::int64_t now_ms);
    void erase_service(const std::string& id);
    void erase_check(const std::string& id);
    void leave(const std::string& path);
    // Adds to the usage of the owner.
    void count(const Owner& owner, std::ptrdiff_t services, std::ptrdiff_t checks);
    void touch_owner(const std::string& service_id);
    void drain_service(const std::string& id, std::optional<TimedDrain> drain);
    void touch_node();
    void apply_checks(const std::vector<Check>& checks, ServiceDefinition& service) const;
    void drain_node();
    void refresh_node_checks();
    void follow_warm_up(LocalService service);
    [[nodiscard]] std::optional<LocalService> find_service_at(std::string_view path) const;
    template <class Record>
    [[nodiscard]] Record for_others(Record record) const;
    void shorten(std::string& output, std::size_t replaced) const;
    void forget_published(const std::string& check_id);
    void mark_published(const std::string& check_id);

    // Return an error text; empty if the line is valid.
    std::string restore_service(const std::string& key, std::string_view text);
    std::string restore_check(const std::string& key, std::string_view text);

    NodeRecord node_;  // with its checks and its drain
    Drained drained_;
    bool has_recent_drains_ = false;  // lines that the line with all drains does not include
    std::optional<Drain> shutdown_;
    std::map<std::string, std::string> awaiting_files_;
    std::map<std::string, std::string> kept_out_;  // reasons, by service id
    WithheldTags withheld_tags_;
    std::map<std::string, Check> unreachable_;       // by service id
    std::map<std::string, std::string> restarting_;  // address and port, by service id
    std::map<std::string, WarmUpStep> warming_;      // by service id
    bool has_warm_ups_ = false;                      // Any service has had that setting.
    std::size_t services_max_;
    std::size_t checks_max_;
    coord::EphemeralRoom room_;
    std::size_t path_bytes_ = 0;  // of all services
    Outputs outputs_;
    LocalServices services_;
    LocalChecks checks_;
    // By check id: the status in znode and file, if the current one is newer.
    std::map<std::string, CheckStatus> published_;
    std::size_t output_bytes_ = 0;                      // of current and published outputs
    std::map<std::string, host::SavedTime> ttl_since_;  // by check id
    std::function<host::BootStamp()> boot_clock_ = [] { return host::BootStamp(); };
    PackedMap<std::vector<std::string>> checks_of_;  // check ids; of the node under ""
    std::map<std::string, Usage> usage_;             // by user
    std::set<std::string> outdated_;                 // outdated lines found by restore()
    std::set<std::string> leaving_;  // unwanted paths whose removal is not confirmed
    std::set<std::string> stale_outputs_;
    Changes changes_;
};

}  // namespace agent::registry
