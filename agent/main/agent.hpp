#pragma once
// One agent: builds its parts in order, connects them, runs them, and stops them in reverse.
//
// Fed by:  main, with the command line and the configuration; signals.
// Read by: systemd, which learns when the agent is ready, reloads or stops.
// Thread:  agent: the thread that calls run().
// Holds:   nothing here decides about services, names or requests. To add a part, add one line to
//          list_parts(). If others refer to it, make it a member: each is built from those above
//          it.
// Fails:   the constructor throws if a part cannot start. An exception that escapes later aborts
//          the process.

#include "agent/base/config/config_files.hpp"
#include "agent/base/host/agent_status.hpp"
#include "agent/base/host/data_dir.hpp"
#include "agent/base/net/kept_sockets.hpp"
#include "agent/cluster/authority/host_membership.hpp"
#include "agent/cluster/bulletins/bulletin_store.hpp"
#include "agent/cluster/keys/kv.hpp"
#include "agent/cluster/rights/acl_store.hpp"
#include "agent/cluster/sites/links.hpp"
#include "agent/consul/consul_store.hpp"
#include "agent/consul/session_keeper.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/catalog/catalog_keeper.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/checks/quarantine.hpp"
#include "agent/discovery/checks/reach_watch.hpp"
#include "agent/discovery/checks/role_watch.hpp"
#include "agent/discovery/connections/address_keeper.hpp"
#include "agent/discovery/connections/name_waits.hpp"
#include "agent/discovery/connections/redirector.hpp"
#include "agent/discovery/dns_updates/names.hpp"
#include "agent/discovery/dns_updates/store.hpp"
#include "agent/discovery/expectations/expectation_store.hpp"
#include "agent/discovery/failover/site_store.hpp"
#include "agent/discovery/following/following.hpp"
#include "agent/discovery/following/server_requests.hpp"
#include "agent/discovery/gate/gate.hpp"
#include "agent/discovery/nss/name_links.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/remote/exchange.hpp"
#include "agent/discovery/sinks/polling_sinks.hpp"
#include "agent/discovery/sinks/sink_reports.hpp"
#include "agent/discovery/sinks/sinks.hpp"
#include "agent/discovery/sources/declared_services.hpp"
#include "agent/extension/agent.hpp"
#include "agent/extension/master.hpp"
#include "agent/extension/parts.hpp"
#include "agent/extension/program.hpp"
#include "agent/main/core.hpp"
#include "agent/main/observation.hpp"
#include "agent/main/options.hpp"
#include "agent/status/alerts/majority_watch.hpp"
#include "agent/status/journal/notes.hpp"
#include "agent/status/overview/host_keeper.hpp"
#include "agent/status/overview/service_keeper.hpp"
#include "agent/status/overview/stuck_master.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/ensemble_clock.hpp"
#include "dns/server.hpp"
#include "http/server.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>

#include <chrono>
#include <csignal>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace agent::main {

class Agent {
public:
    // `refused`: why the configuration in the files is not used; usually empty. `program`
    // must outlive the agent.
    Agent(const extension::Program& program,
          config::ConfigFiles config_files,
          config::Config config,
          std::string refused);

    enum class End { exit, start_again };

    // Runs until a signal, or until it is told to leave or to restart.
    End run();

private:
    void list_parts();
    void list_writers();
    void list_sources();
    [[nodiscard]] extension::Agent for_modules();
    void note_open_access();
    void show_all_sites(const catalog::Publication& publication);
    coord::Task<void> confirm_with_sites();

    [[nodiscard]] coord::ClientOptions client_options();
    [[nodiscard]] catalog::CatalogKeeperOptions keeper_options();
    std::shared_ptr<const catalog::Publication> answer_from_file();
    NodeRecord know_core();
    [[nodiscard]] connections::AddressStoreOptions address_options();
    [[nodiscard]] overview::HostKeeperOptions host_keeper_options();
    [[nodiscard]] overview::StuckMasterOptions stuck_master_options();
    alerts::MajorityWatchOptions majority_options();
    [[nodiscard]] bool stands_for_master() const;
    [[nodiscard]] bool is_alone() const;
    [[nodiscard]] std::string_view find_need_for_all() const;
    [[nodiscard]] bool follows_all() const;
    [[nodiscard]] net::Servers servers() const;
    [[nodiscard]] std::unique_ptr<following::Following> make_following();
    [[nodiscard]] checks::CheckRunnerOptions runner_options();
    [[nodiscard]] checks::CheckReports check_reports();
    [[nodiscard]] Surroundings surroundings();
    [[nodiscard]] sites::LinksOptions links_options();
    [[nodiscard]] gate::GateOptions gate_options();
    [[nodiscard]] failover::SiteStoreOptions site_store_options();
    [[nodiscard]] nss::NameLinkOptions link_options() const;
    [[nodiscard]] host::AgentStatusOptions status_options();
    [[nodiscard]] http::ServerOptions http_options();
    [[nodiscard]] http::AgentParts http_parts();
    [[nodiscard]] std::vector<std::string> dns_listen() const;
    // Returns the configured addresses with the ports that were really bound.
    static std::vector<std::string> with_ports(std::vector<std::string> listen,
                                               const std::vector<std::uint16_t>& ports);
    [[nodiscard]] std::chrono::seconds longest_ttl(const std::string& service) const;
    [[nodiscard]] std::optional<CatalogIndex> exact_at() const;
    [[nodiscard]] catalog::Publication everything(catalog::Scope scope) const;

    void on_session_state(coord::SessionState state);
    void became_ready();
    coord::Task<std::string> reload();
    coord::Task<std::string> take(const config::Config& next);
    coord::Task<std::string> take_sinks(std::vector<config::SinkConfig> next);

    void await_signals();
    [[nodiscard]] host::Ending ending() const;
    void stop(const std::string& why, host::Ending ending);
    void start_again(const std::string& why);
    coord::Task<void> take_down(host::Ending ending);

    const extension::Program& program_;
    config::ConfigFiles config_files_;
    config::Config config_;
    host::DataDir data_;
    boost::asio::io_context io_{1};
    authority::HostMembership membership_;  // completes config_
    authority::AddressWatch address_{io_, membership_.address_options(config_.address)};
    NodeRecord node_;
    boost::asio::thread_pool disk_{1};      // for writes that must not block the agent's thread
    std::set<std::string> stored_sockets_;  // names of the sockets that systemd keeps
    std::unique_ptr<net::KeptSockets> sockets_;  // only as a service of systemd
    extension::Hooks hooks_;

    Core core_;
    const std::string session_of_;  // the node and the ensemble
    coord::Client client_{io_, client_options()};
    coord::EnsembleClock clock_{client_, "/roster/clock", wall_clock_ms, warn_of_clock};
    catalog::Catalog catalog_{client_,
                              {.guard = config_.guard,
                               .follows_all = follows_all(),
                               .own_api = find_own_api(config_),
                               .node = node_.name}};
    std::unique_ptr<following::Following> following_ = make_following();  // null: follows all
    keys::KvStore kv_{client_};
    rights::AclStore acl_{client_, config_.datacenter};
    consul::ConsulStore consul_{client_, kv_};
    consul::SessionKeeper session_keeper_{client_, catalog_, kv_, consul_};
    bulletins::BulletinStore bulletins_{client_, node_.name};
    overview::HostKeeper hosts_{client_, bulletins_, host_keeper_options()};
    expectations::ExpectationStore expectations_{client_, follows_all()};
    overview::ServiceKeeper services_{client_, expectations_, {[this] { return clock_.now_ms(); }}};
    connections::AddressStore addresses_{client_, disk_, address_options()};
    connections::AddressKeeper address_keeper_{
        client_, addresses_, [this] { return clock_.now_ms(); }};
    connections::NameWaits name_waits_{
        io_, [this](auto service) { return addresses_.ask(std::move(service)); }};
    Observation observation_{surroundings()};
    following::ServerRequests server_requests_{io_, core_.is_embedded(), servers()};
    sites::Links links_{client_, links_options()};
    extension::Master master_{client_,
                              node_.name,
                              session_keeper_,
                              bulletins_,
                              hosts_,
                              services_,
                              address_keeper_,
                              observation_};
    remote::Exchange exchange_{
        client_,
        catalog_,
        {node_.name, [this] { return clock_.now_ms(); }, [this] { return master_.is_elected(); }}};
    dns_updates::DynamicNames dynamic_names_{client_};
    dns_updates::DynamicEntries dynamic_entries_{client_, catalog_, dynamic_names_};

    // DNS answers from the saved catalog while the core reads its data.
    catalog::CatalogKeeper keeper_{io_, disk_, keeper_options()};
    std::optional<dns::Server> dns_;
    std::shared_ptr<const catalog::Publication> restored_ = answer_from_file();

    registry::Registrar registrar_{
        io_, client_, registrar_options(config_, know_core(), address_.moved_from())};
    checks::Quarantine quarantine_{config_.data_dir / "crashes"};
    checks::CheckRunner runner_{io_, runner_options(), check_reports()};
    checks::RoleWatch roles_{registrar_, catalog_};
    checks::ReachWatch reach_{
        io_,
        registrar_,
        runner_,
        {[this] { return address_.lost(); }, wall_clock_ms, config_.checks.watch_listeners}};
    sources::DeclaredServices declared_;
    journal::Journal journal_{
        io_, disk_, {config_.data_dir / "journal", [this] { return clock_.now_ms(); }}};
    journal::Notes notes_{
        client_, journal_, {node_.name, [this] { return clock_.now_ms(); }, core_.is_embedded()}};
    failover::SiteStore site_store_{client_, catalog_, site_store_options()};
    gate::Gate gate_{client_, catalog_, gate_options()};
    sinks::SinkReports sink_reports_{client_, node_.name};
    sinks::SinkOptions sink_options_;
    sinks::Sinks sinks_{io_, config_.sinks, sink_options_};
    sinks::PollingSinks polling_sinks_{io_, sink_options_.report};
    nss::NameLinks name_links_{
        io_, link_options(), [this] { name_links_.publish(everything(catalog::Scope::plain)); }};
    connections::RootWork root_work_{io_, {config_.connections, config_.data_dir}};
    connections::Redirector redirector_{
        io_, disk_, root_work_, catalog::dns_question(config_.dns, config_.zone)};
    host::AgentStatus status_{io_, status_options()};
    coord::Fault open_access_{"agent", "access_open", coord::Severity::notice};
    http::Server http_{http_options(), http_parts()};
    extension::Parts parts_;

    boost::asio::signal_set signals_{io_, SIGINT, SIGTERM, SIGHUP};
    boost::asio::steady_timer restart_{io_};
    End end_ = End::exit;
    bool replaces_itself_ = false;  // under a unit that would not restart it
    std::optional<std::chrono::steady_clock::time_point> stopping_since_;
};

}  // namespace agent::main
