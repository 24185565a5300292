#pragma once
// The parts of an agent, in groups. A function builds each group from those above it.
//
// Read by: build_agent(), which calls these functions from top to bottom.
// Thread:  agent.
// Holds:   Parts owns the parts and these structs. Each part is a local variable of its function,
//          so no callback can name a later one. Two parts that call each other are connected after
//          both exist.

#include "agent/base/config/config.hpp"
#include "agent/base/host/agent_status.hpp"
#include "agent/base/host/data_dir.hpp"
#include "agent/base/host/environment.hpp"
#include "agent/cluster/authority/host_membership.hpp"
#include "agent/cluster/authority/server_fallback.hpp"
#include "agent/cluster/bulletins/bulletin_store.hpp"
#include "agent/cluster/deadlines/deadline_keeper.hpp"
#include "agent/cluster/keys/kv.hpp"
#include "agent/cluster/rights/acl_store.hpp"
#include "agent/cluster/sites/links.hpp"
#include "agent/consul/consul_store.hpp"
#include "agent/consul/session_keeper.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/catalog/catalog_keeper.hpp"
#include "agent/discovery/catalog/lookup_times.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/checks/check_tls.hpp"
#include "agent/discovery/checks/entry_quarantine.hpp"
#include "agent/discovery/checks/quarantine.hpp"
#include "agent/discovery/checks/reach_watch.hpp"
#include "agent/discovery/checks/role_watch.hpp"
#include "agent/discovery/connections/address_keeper.hpp"
#include "agent/discovery/connections/name_waits.hpp"
#include "agent/discovery/connections/outage_watch.hpp"
#include "agent/discovery/connections/redirector.hpp"
#include "agent/discovery/connections/silence_watch.hpp"
#include "agent/discovery/dns_updates/names.hpp"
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
#include "agent/main/core.hpp"
#include "agent/main/process.hpp"
#include "agent/status/journal/notes.hpp"
#include "agent/status/overview/host_keeper.hpp"
#include "agent/status/overview/service_keeper.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/ensemble_clock.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace agent::main {

// This host, and its place in the cluster.
struct Identity {
    const host::Environment environment;
    const Process process;
    extension::Parts& parts;
    extension::Hooks& hooks;
    config::Config& config;
    host::DataDir& data;
    authority::HostMembership& membership;
    authority::AddressWatch& address;
    NodeRecord& node;       // complete after await_core()
    coord::Executor& disk;  // for writes that must not block the agent's thread
    Core& core;
    host::AgentStatus& status;

    // Returns why this agent must know all services; empty if it need not.
    [[nodiscard]] std::string_view find_need_for_all() const;
    [[nodiscard]] bool follows_all() const;
    [[nodiscard]] bool stands_for_master() const;
    [[nodiscard]] std::optional<std::size_t> find_key_bytes_max() const;  // nothing: no bound
    [[nodiscard]] net::Servers servers() const;
    [[nodiscard]] std::string session_owner() const;
};
const Identity& build_identity(extension::Parts& parts,
                               const host::Environment& environment,
                               Process process,
                               config::Config given);
// Waits until the embedded core has read its data.
void await_core(const Identity& self);

// The agent's copies of the tree.
struct Knowledge {
    checks::EntryQuarantine& quarantine;
    coord::Client& client;
    authority::ServerFallback* fallback;  // null unless it is a server that has joined
    coord::EnsembleClock& clock;
    deadlines::DeadlineKeeper& deadlines;
    catalog::Catalog& catalog;
    catalog::LookupTimes& lookups;
    connections::LocalAnswers& answers;
    following::Following* following;  // null: it follows all
    following::ServerRequests& server_requests;
    keys::KvStore& kv;
    rights::AclStore& acl;
    consul::ConsulStore& consul;
    bulletins::BulletinStore& bulletins;
    expectations::ExpectationStore& expectations;
    connections::AddressStore& addresses;
    connections::NameWaits& name_waits;
    dns_updates::DynamicNames& dynamic_names;
    catalog::CatalogKeeper& keeper;
    // Returns the whole catalog, for parts that start to follow it now.
    std::function<catalog::Publication(catalog::Scope)> everything;
    std::shared_ptr<const catalog::Publication> restored = {};  // from the saved catalog; or null
    std::shared_ptr<const catalog::Publication> restored_answers = {};  // as `answers` shows it

    [[nodiscard]] bool uses_other_server() const {
        return fallback != nullptr && fallback->is_away();
    }
    [[nodiscard]] std::function<std::int64_t()> clock_ms() const;  // the cluster's
};
// Also starts DNS with the saved catalog.
const Knowledge& build_knowledge(const Identity& self);

// The services of this host, and their checks.
struct OwnServices {
    registry::Registrar& registrar;
    checks::Quarantine& quarantine;
    checks::CheckTls& check_tls;
    checks::CheckRunner& runner;
    checks::RoleWatch& roles;
    checks::ReachWatch& reach;
    sources::DeclaredServices& declared;
};
const OwnServices& build_own_services(const Identity& self, const Knowledge& known);

// These parts pass the catalog to balancers and to this host's programs.
struct Outputs {
    sinks::SinkReports& sink_reports;
    sinks::Sinks& sinks;
    sinks::PollingSinks& polling_sinks;
    nss::NameLinks& name_links;
    connections::Closer& closer;
    connections::Redirector& redirector;
    connections::SilenceWatch& silence;
    connections::OutageWatch& outage;
};
const Outputs& build_outputs(const Identity& self, const Knowledge& known, const OwnServices& own);

// These parts work for the whole cluster, many of them only on the master.
struct Duties {
    extension::Master& master;
    journal::Journal& journal;
    journal::Notes& notes;
    consul::SessionKeeper& session_keeper;
    overview::HostKeeper& hosts;
    overview::ServiceKeeper& services;
    connections::AddressKeeper& address_keeper;
    remote::Exchange& exchange;
    sites::Links& links;
    failover::SiteStore& site_store;
    gate::Gate& gate;
};
const Duties& build_duties(const Identity& self, const Knowledge& known, const OwnServices& own);

}  // namespace agent::main
