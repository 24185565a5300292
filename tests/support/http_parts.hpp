#pragma once
// All parts of an agent that the HTTP face needs, on one client. None of them is started.
//
// Thread:  the one that runs the client's io_context.

#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/cluster/rights/acl_store.hpp"
#include "agent/cluster/sites/links.hpp"
#include "agent/consul/consul_store.hpp"
#include "agent/discovery/checks/quarantine.hpp"
#include "agent/discovery/expectations/expectation_store.hpp"
#include "agent/discovery/failover/site_store.hpp"
#include "agent/discovery/following/server_requests.hpp"
#include "agent/discovery/gate/gate.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/sinks/polling_sinks.hpp"
#include "agent/discovery/sinks/sink_reports.hpp"
#include "agent/discovery/sinks/sinks.hpp"
#include "agent/status/journal/notes.hpp"
#include "agent/status/overview/host_keeper.hpp"
#include "agent/status/overview/questions.hpp"
#include "coord/base/executor.hpp"
#include "http/agent_parts.hpp"
#include "http/routes.hpp"
#include "modules/fleet/coordination/coordination.hpp"
#include "modules/fleet/files/version_store.hpp"
#include "modules/fleet/jobs/job_engine.hpp"
#include "modules/fleet/routes/parts.hpp"
#include "modules/list.hpp"

namespace support {

inline const std::vector<http::Route>& all_routes() {
    static const auto all = http::routes(agent::modules::program().api.routes);
    return all;
}

struct HttpParts {
    HttpParts(boost::asio::io_context& context,
              coord::ClientOptions core,
              agent::registry::RegistrarOptions node)
        : io(context),
          clock_ms(node.clock_ms),
          client(io, std::move(core)),
          registrar(io, agent::host::linux_threads(), client, std::move(node)) {
        of_modules.edit<const http::fleet::Parts*>() = &fleet;
    }

    http::AgentParts all() {
        return {.stores = {.io = io,
                           .registrar = registrar,
                           .catalog = catalog,
                           .kv = kv,
                           .consul = consul,
                           .notes = notes,
                           .gate = gate,
                           .last_zxid = [this] { return client.last_zxid(); },
                           .following = nullptr,
                           .server_requests = server_requests,
                           .of_modules = of_modules},
                .admin = {.acl = acl, .hosts = hosts, .core = core_door},
                .cluster = cluster_door,
                .sinks = {.sinks = *sinks,
                          .sink_reports = sink_reports,
                          .polling_sinks = polling_sinks,
                          .questions = questions},
                .status = {.journal = journal,
                           .quarantine = *quarantine,
                           .questions = questions,
                           .look_at_this_host = []() -> coord::Task<void> { co_return; }},
                .site = {.expectations = expectations,
                         .sites = site_store,
                         .links = links,
                         .client = client},
                .extensions = agent::modules::program().api};
    }
    static coord::Task<agent::overview::HostFacts>
    describe_host(std::vector<agent::overview::InstanceAddress> /*clients_of*/) {
        agent::overview::HostFacts facts;
        facts.node = "host1";
        co_return facts;
    }

    boost::asio::io_context& io;
    const std::function<std::int64_t()> clock_ms;
    coord::Client client;
    agent::registry::Registrar registrar;
    agent::catalog::Catalog catalog{client};
    agent::gate::Gate gate{client, catalog, {"host1", clock_ms}};
    agent::keys::KvStore kv{client};
    agent::rights::AclStore acl{client, "dc1"};
    agent::consul::ConsulStore consul{client, kv};
    agent::bulletins::BulletinStore bulletins{client, "host1"};
    agent::overview::HostKeeper hosts{client, bulletins, {clock_ms}};
    agent::overview::Questions questions{client, {"host1", clock_ms, describe_host}};
    agent::expectations::ExpectationStore expectations{client, false};
    agent::failover::SiteStore site_store{client, catalog};
    agent::sites::Links links{client, {}};
    agent::coordination::Coordination coordination{client};
    coord::ThreadPool disk{1};
    agent::journal::Journal journal{io, agent::host::linux_threads(), disk, {"", clock_ms}};
    agent::journal::Notes notes{client, journal, {"host1", clock_ms, true}};
    agent::jobs::JobEngine job_engine{
        client, catalog, {"host1", false, [] { return false; }, clock_ms}};
    agent::files::VersionStore files{client, job_engine, {clock_ms}};
    const http::fleet::Parts fleet{job_engine, files, coordination};
    agent::ByType of_modules;
    agent::following::ServerRequests server_requests{io, false, {}};
    agent::sinks::SinkReports sink_reports{client, "host1"};
    agent::sinks::PollingSinks polling_sinks{io, [](const auto&, const auto&) {}};
    agent::sinks::Sinks no_sinks{
        io, agent::host::linux_threads(), agent::host::linux_programs(), {}, {clock_ms}};
    agent::checks::Quarantine empty_quarantine{"/dev/null"};

    // Tests may replace these before all().
    http::CoreDoor core_door;
    agent::authority::ClusterDoor cluster_door;
    agent::sinks::Sinks* sinks = &no_sinks;
    agent::checks::Quarantine* quarantine = &empty_quarantine;
};

}  // namespace support
