#pragma once
// Tells whether everything is well. If not: what is wrong, since when and why, and what to do.
//
// Fed by:  the catalog's publications of all sites, the master's bulletins, the gate's planned work,
//          and HostWatch.
// Read by: /v1/roster/overview, for `roster status`, the web page and monitoring; Alerter.
// Thread:  the reader's. Excuses end by the steady clock; the time of day is only shown.
// Holds:   every agent has the same picture of the same catalog, plus what it knows of its own
//          host. A changed service is summed up only when somebody looks. Lists have at most
//          list_max lines; the rest is counted. All spellings of a name are one service.

#include "agent/base/model/ages.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/status/overview/excuse.hpp"
#include "agent/status/overview/missed_services.hpp"
#include "agent/status/overview/missing_roles.hpp"
#include "agent/status/overview/overview.hpp"
#include "agent/status/overview/service_sum.hpp"
#include "agent/status/overview/site_lines.hpp"
#include "agent/status/overview/unreached_instances.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::overview {

// Returns the problems of a host without what may name a service that is hidden from the reader.
Problems filter_problems(Problems problems, const Reader& reader);

// The worst check that does not pass; null: all do.
const Check* find_worst(const std::vector<Check>& checks);

Line service_line(const std::string& name, const ServiceSum& sum);
Line host_line(const std::string& host, const std::string& condition, std::int64_t since_ms);

class Picture {
public:
    static constexpr std::size_t list_max = 200;

    // `question`: decides whether an instance serves, as for DNS.
    // `clock` has the core's time of day. `has_dns_name`: whether DNS can answer for a service.
    explicit Picture(verdict::Question question,
                     std::function<Now()> clock = {},
                     std::function<bool(std::string_view)> has_dns_name = {})
        : question_(std::move(question)),
          clock_(std::move(clock)),
          has_dns_name_(std::move(has_dns_name)) {}

    void apply(const catalog::Publication& publication);
    // Returns whether that may change the overview.
    bool apply(const expectations::Expectations& expectations);
    void apply(bulletins::Bulletins bulletins);
    void apply(OwnState own);
    void apply(gate::PlannedWork planned);
    // Returns whether an excuse has ended since the last call, so that the picture has changed.
    bool take_deadline();

    [[nodiscard]] Overview look(const Reader& reader = {}, std::size_t lines_max = list_max);
    // Whether a service that has instances has enough of them, all are well and within reach, and
    // its roles are filled.
    [[nodiscard]] bool is_well(std::string_view service);
    // One service, also if it is well; nothing if it has no instances.
    [[nodiscard]] std::optional<Line> find(const std::string& service, const Reader& reader = {});
    // Ignores roles and unreachable instances. Returns nothing if the service has no instances.
    [[nodiscard]] std::optional<std::size_t> count_serving(std::string_view service);
    [[nodiscard]] const bulletins::Bulletins& bulletins() const { return bulletins_; }
    [[nodiscard]] const MissedServices& expected() const { return expected_; }
    [[nodiscard]] const OwnState& own() const { return own_; }

private:
    struct Service {
        std::vector<std::shared_ptr<const catalog::ServiceView>> spellings;  // in byte order
        std::shared_ptr<const catalog::ServiceView> view;                    // all of them as one
        ServiceSum sum;
    };

    // The instances of a service that are no longer registered, because of planned work.
    struct Gone {
        std::size_t with_permit = 0;
        std::size_t with_host = 0;  // that was stopped, or is drained
        Excuse excuse = {};
        std::string host = {};
    };
    using GoneServices = std::map<std::string, Gone>;  // by their names in lower case

    // A service whose last instances this agent has held, and holds no longer.
    struct GivenUp {
        std::string host;
        SteadyTime since;
    };

    // An instance that has left a drained host, whose units stop before its agent does.
    struct Departure {
        gate::Instance instance;
        std::string host;
        SteadyTime since;
    };

    void note_departures(const catalog::ServiceView& before, const catalog::ServiceView& after);
    [[nodiscard]] bool is_registered(const std::string& host, const gate::Instance& instance) const;
    void apply_home(const catalog::Change<catalog::ServiceView>& change);
    void pass_time();
    void keep_ages();
    [[nodiscard]] Overview draw(const Reader& reader, std::size_t lines_max);
    void await_deadline(std::int64_t until_ms);
    void sum_up_changed();
    [[nodiscard]] GoneServices find_gone() const;
    bool excuse_service(Line& line, const GoneServices& all_gone) const;
    void move_planned(const Reader& reader, Overview& to) const;
    void add_drains(const Reader& reader, Overview& to) const;
    void add_permits(const Reader& reader, Overview& to) const;
    [[nodiscard]] std::vector<Line> lines_of(const std::string& host,
                                             const gate::Permit& permit) const;
    void add_services(const Reader& reader, Overview& to) const;
    void add_missed(const Reader& reader, std::size_t lines_max, Overview& to) const;
    void add_given_up(const Reader& reader, Overview& to);
    [[nodiscard]] std::vector<Line> find_unreached(const std::string& name,
                                                   const Reader& reader) const;
    void add_unreached(const Reader& reader, Overview& to) const;
    void add_roles(const Reader& reader, Overview& to) const;
    void add_splits(const Reader& reader, Overview& to) const;
    void add_hosts(const Reader& reader, Overview& to) const;
    void add_problems(const Reader& reader,
                      const std::string& host,
                      const Problems& problems,
                      Overview& to) const;
    void add_nameless(const Reader& reader, Overview& to) const;
    void add_ignored_settings(const Reader& reader, Overview& to);
    void add_own_host(const Reader& reader, Overview& to) const;
    void add_core(const Reader& reader, Overview& to) const;
    void add_sites(const Reader& reader, std::size_t lines_max, Overview& to) const;
    void add_floors(Overview& to) const;
    void add_advice(Overview& to) const;
    void add_findings(const Reader& reader, Overview& to) const;

    verdict::Question question_;
    std::function<Now()> clock_;
    std::function<bool(std::string_view)> has_dns_name_;
    Now now_;
    SteadyTime deadline_ = SteadyTime::max();  // the first of all excuses
    std::optional<SteadyTime> connected_at_;   // when the last connection to the core began
    Ages absences_;                            // of the hosts in the master's list
    Ages shown_;  // of the lines that were there at the last step of the core's time
    bool has_passed_deadline_ = false;
    gate::PlannedWork planned_;
    std::map<std::string, Service, catalog::FoldedOrder> services_;  // those with instances
    std::map<std::string, std::shared_ptr<const catalog::NodeView>, std::less<>> hosts_;
    std::set<std::string> noted_hosts_;                    // those that may have a line
    std::set<std::string> followers_;                      // hosts without a server that follow all
    std::set<std::string, catalog::FoldedOrder> changed_;  // services to sum up
    std::set<std::string, catalog::FoldedOrder> noted_;    // services that are not well
    MissedServices expected_;
    std::map<std::string, GivenUp, catalog::FoldedOrder> given_up_;
    std::vector<Departure> departures_;  // at most list_max
    MissingRoles roles_;
    std::shared_ptr<const catalog::Splits> splits_;
    UnreachedInstances unreached_;
    SiteLines sites_;
    std::set<std::string, catalog::FoldedOrder> nameless_;  // services that DNS cannot answer for
    std::set<std::string, catalog::FoldedOrder> misset_;  // those that may have an ignored setting
    bulletins::Bulletins bulletins_;
    OwnState own_;
    bool is_connected_ = false;
};

}  // namespace agent::overview
