#include "agent/main/part_list.hpp"

#include "agent/base/host/core_session.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/cloned_host.hpp"
#include "agent/discovery/catalog/ttl.hpp"
#include "agent/discovery/checks/flap_watch.hpp"
#include "agent/discovery/checks/role_keeper.hpp"
#include "agent/discovery/dns_updates/lease_reaper.hpp"
#include "agent/discovery/external/external_checks.hpp"
#include "agent/discovery/registry/member_znode.hpp"
#include "agent/discovery/registry/shutdown_drain.hpp"
#include "agent/discovery/silent_hosts/marks.hpp"
#include "agent/discovery/silent_hosts/silent_host_watch.hpp"
#include "agent/discovery/sources/abandoned_sources.hpp"
#include "agent/discovery/sources/tag_overrides.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "agent/main/groups.hpp"
#include "agent/main/options.hpp"
#include "agent/status/alerts/majority_watch.hpp"
#include "agent/status/overview/clock_poll.hpp"
#include "agent/status/overview/large_keys.hpp"
#include "agent/status/overview/stuck_master.hpp"

#include <chrono>
#include <functional>
#include <string>
#include <utility>

namespace agent::main {
namespace {

using Gets = extension::Parts::Catalog;

void add_clock_poll(const Identity& self, const Knowledge& known) {
    auto& poll = self.parts.make<overview::ClockPoll>(
        known.client, self.environment.clocks, self.node.name, self.core.clock());
    if (known.restored) poll.publish(*narrow(known.restored, catalog::Scope::home));
}

void add_session(const Identity& self, const Knowledge& known, const OwnServices& own) {
    const auto withdraw = [&]() -> coord::Task<bool> {
        const bool had_services = co_await own.registrar.withdraw();
        co_return had_services || !self.core.is_alone();
    };
    self.parts.make<host::CoreSession>(
        known.client,
        self.data,
        self.disk,
        host::CoreSessionOptions{self.session_owner(), withdraw, [&] {
                                     return self.core.has_leader() || known.uses_other_server();
                                 }});
}

// A host that shuts down waits a second at most, and goes on whatever the answer is.
coord::Task<void> confirm_with_sites(const Groups* groups) {
    const auto& known = groups->known;
    if (!failover::has_other_sites(known.catalog.sites().get())) co_return;
    if (!known.server_requests.is_member()) {
        static_cast<void>(co_await groups->duties.site_store.confirm(std::chrono::seconds(1)));
        co_return;
    }
    net::HttpRequest request;
    request.method = "PUT";
    request.url = "/v1/roster/site-confirmation?within=1s";
    request.timeout = std::chrono::seconds(2);
    co_await known.server_requests.pass_on(std::move(request));
}

void add_shutdown_drain(const Groups& groups) {
    const auto longest_ttl = [&](const std::string& service) {
        const auto& dns = groups.self.config.dns;
        const auto view = catalog::unite(groups.known.catalog.find_spellings(service));
        return view && dns.enabled ? catalog::longest_ttl(dns, *view) : std::chrono::seconds(0);
    };
    const auto& outside = groups.self.environment;
    groups.self.parts.make<registry::ShutdownDrain>(outside.io,
                                                    outside.systemd,
                                                    groups.own.registrar,
                                                    longest_ttl,
                                                    std::bind_front(confirm_with_sites, &groups));
}

void add_majority_watch(const Groups& groups) {
    const auto& self = groups.self;
    const auto& known = groups.known;
    const auto& core = self.core;
    const auto has_session = [&] { return known.client.state() == coord::SessionState::connected; };
    const auto is_chosen = [&] {
        if (core.is_embedded()) return true;
        catalog::SavedCatalog saved;
        known.catalog.save(saved);
        return alerts::is_chosen_to_tell(self.node.name, saved.nodes);
    };
    self.parts.make<alerts::MajorityWatch>(
        self.environment.io,
        self.disk,
        groups.observation.alert_command(),
        alerts::MajorityWatchOptions{
            .node = self.node.name,
            .member = core.is_embedded() ? core.member() : 0,
            .file = self.config.data_dir / "majority-lost",
            .has_leader =
                [&, has_session] {
                    return core.is_embedded() ? core.has_leader() || known.uses_other_server()
                                              : has_session();
                },
            .has_session = has_session,
            .list_servers = self.core.server_list(),
            .is_chosen = is_chosen,
            .record = [&](auto entry) { groups.duties.journal.add({std::move(entry)}); },
            .note = [&](auto entry) { groups.duties.notes.write(std::move(entry)); },
            .clock_ms = known.clock_ms()});
}

void add_stuck_master(const Identity& self, const Knowledge& known) {
    const auto find_server = [&](const std::string& name) {
        const auto node = known.catalog.find_node(name);
        return node ? node->record.raft_id : std::string();
    };
    self.parts.make<overview::StuckMaster>(
        known.client,
        overview::StuckMasterOptions{.lock = std::string(consul::master_path),
                                     .leads = [&] { return self.core.status(true).leads; },
                                     .list_servers = self.core.server_list(),
                                     .find_server = find_server});
}

void add_silent_hosts(const Identity& self, const Knowledge& known) {
    std::function<void(const std::string&)> on_marked;
    if (self.follows_all()) {
        auto& watch = self.parts.make<silent_hosts::SilentHostWatch>(
            known.client, known.catalog, self.environment.prober, self.core.is_embedded());
        self.core.on_silence([&watch](const auto& silence) { watch.take(silence); });
        on_marked = [&watch](const auto& host) { watch.note_marked(host); };
    }
    self.parts.make<silent_hosts::Marks>(self.environment.io, known.catalog, std::move(on_marked));
}

void add_role_keeper(const Identity& self, const Knowledge& known, const OwnServices& own) {
    self.parts.make<checks::RoleKeeper>(
        known.client,
        own.registrar,
        checks::RoleKeeperOptions{.watch = own.roles,
                                  .catalog = known.catalog,
                                  .disk = self.disk,
                                  .file = self.config.data_dir / "roles.json",
                                  .boot_id = self.environment.clocks.boot_id(),
                                  .session_timeout = self.config.coord.session_timeout});
}

void add_external_checks(const Groups& groups) {
    const auto& self = groups.self;
    auto runner = check_runner_options(self.config);
    runner.quarantine = &groups.own.quarantine;
    runner.tls = &groups.own.check_tls;
    const auto everything = [&known = groups.known] {
        auto all = known.everything(catalog::Scope::home);
        for (auto& node : known.catalog.list_nodes())
            all.nodes.push_back({nullptr, std::move(node)});
        return all;
    };
    groups.duties.master.add(self.parts.make<external::ExternalChecks>(
        groups.known.client,
        self.environment.programs,
        external::ExternalChecksOptions{.node = self.node.name,
                                        .is_checker = self.config.checks.external,
                                        .allows_loopback = self.config.checks.external_loopback,
                                        .shares_outputs = self.config.checks.share_outputs,
                                        .runner = std::move(runner),
                                        .everything = everything}));
}

extension::Agent for_modules(const Groups& groups) {
    const auto& self = groups.self;
    const auto& known = groups.known;
    const auto find_api = [&self] {
        const auto addresses = self.process.faces.http_addresses();
        return addresses.empty() ? "" : addresses.front();
    };
    return {.parts = self.parts,
            .master = groups.duties.master,
            .hooks = self.hooks,
            .config = self.config,
            .config_file = self.process.config_file,
            .node = self.node,
            .is_server = self.core.is_embedded(),
            .has_root_helper = self.process.has_root_helper,
            .is_ready = [&] { return self.status.is_ready(); },
            .find_api = find_api,
            .wall_clock_ms = wall_clock(self.environment.clocks),
            .environment = self.environment,
            .disk = self.disk,
            .client = known.client,
            .clock = known.clock,
            .catalog = known.catalog,
            .restored = known.restored,
            .server_requests = known.server_requests,
            .bulletins = known.bulletins,
            .registrar = groups.own.registrar,
            .runner = groups.own.runner,
            .declared = groups.own.declared,
            .gate = groups.duties.gate,
            .notes = groups.duties.notes,
            .sink_reports = groups.outputs.sink_reports,
            .listen = std::bind_front(&Faces::open, &self.process.faces),
            .ill = groups.observation.ill(),
            .examine = std::bind_front(&Observation::examine, &groups.observation),
            .has_full_disk = [&] { return groups.observation.has_full_disk(); }};
}

// All else that these two get is only of this site.
void show_all_sites(const Groups& groups, const catalog::Publication& publication) {
    groups.observation.publish_all_sites(publication);
    if (groups.known.following == nullptr) groups.duties.journal.publish_all_sites(publication);
}

// These show what the agent knows, with or without a session.
void list_readers(const Groups& groups) {
    const auto& self = groups.self;
    const auto& known = groups.known;
    const auto& duties = groups.duties;
    auto& parts = self.parts;
    known.catalog.subscribe_to_all_sites([&](const auto& all) {
        groups.outputs.outage.take(all);
        parts.publish_all_sites(all);
    });
    // If the catalog has only a part, DNS and HTTP get more than that.
    if (known.following != nullptr) {
        known.following->show_to(
            [&](const Faces::Shown& shown) { self.process.faces.show(shown); });
        known.following->follow_sinks(self.config.sinks);
        parts.add(*known.following, Gets::all_answers);
    }
    parts.listen(self.status);
    self.process.faces.add_to(parts,
                              known.following != nullptr ? Gets::withheld : Gets::all_answers);
    parts.add(known.quarantine);
    parts.add(duties.notes);
    parts.add(duties.session_keeper);
    parts.add(known.catalog);
    parts.add(known.kv);
    parts.add(known.acl);
    parts.add(known.consul);
    parts.add(known.bulletins);
    parts.add(known.expectations);
    parts.add(known.dynamic_names);
    parts.make<dns_updates::LeaseReaper>(known.client, known.deadlines);
    parts.make<catalog::ClonedHost>(
        self.node,
        [&](auto name) { return known.catalog.find_node(name); },
        self.config.node_id.empty() ? [&] { self.data.forget_node_id(); }
                                    : std::function<void()>());
    parts.add(groups.outputs.name_links, Gets::plain_answers);
    parts.add(groups.outputs.closer);
    parts.add(groups.outputs.redirector, Gets::plain_answers);
    parts.add(groups.outputs.silence, Gets::plain_names);
    parts.add(known.name_waits);
    if (self.stands_for_master()) parts.add(duties.address_keeper);
}

// These write, so they stop before the session ends.
void list_writers(const Groups& groups) {
    const auto& [self, known, own, outputs, duties, observation] = groups;
    auto& parts = self.parts;
    const bool is_server = self.core.is_embedded();
    const bool may_be_master = self.stands_for_master();
    parts.add(known.clock);
    add_clock_poll(self, known);
    parts.add(known.keeper, Gets::all_sites);
    parts.add(known.addresses, Gets::plain_names);
    // If the catalog has only a part, the servers keep the journal.
    parts.add(duties.journal, known.following != nullptr ? Gets::withheld : Gets::published);
    parts.add(own.registrar);
    parts.make<sources::TagOverrides>(known.client, own.registrar);
    parts.add(own.check_tls);
    parts.add(own.runner);
    parts.add(own.roles);
    add_role_keeper(self, known, own);
    parts.make<checks::FlapWatch>(
        self.environment.io,
        own.registrar,
        checks::FlapWatchOptions{
            own.runner, known.catalog, known.clock_ms(), self.config.checks.keep_flapping_out});
    if (may_be_master || self.config.checks.external) add_external_checks(groups);
    parts.add(self.core);
    if (self.core.minds_silence()) add_silent_hosts(self, known);
    parts.add(self.membership);
    parts.add(self.address);
    parts.add(own.reach);
    add_shutdown_drain(groups);
    parts.add(own.declared);
    duties.master.add(observation);
    for (const auto build : self.process.program.sources) build(for_modules(groups));
    duties.master.add(parts.make<sources::AbandonedSources>(
        known.client, known.catalog, self.config.source_nodes));
    if (is_server) parts.add(duties.exchange, Gets::all_sites);
    parts.add(outputs.sink_reports);
    parts.add(outputs.polling_sinks);
    parts.add(outputs.sinks, Gets::all_answers);
    parts.add(outputs.outage);
    parts.add(duties.site_store);
    parts.add(observation);
    if (may_be_master) add_majority_watch(groups);
    parts.add(duties.gate);
    parts.add(known.server_requests);
    for (const auto build : self.process.program.tools) build(for_modules(groups));
    duties.master.add(known.acl, duties.links);
    duties.master.add(parts.make<overview::LargeKeys>(
        self.environment.io, known.kv, duties.notes, self.config.coord.limits.data_bytes_max));
    if (!self.config.member_path.empty())
        parts.make<registry::MemberZnode>(known.client, self.config.member_path, self.node);
    if (is_server) parts.add(duties.links);
    if (may_be_master) parts.add(known.deadlines);
    if (may_be_master) parts.add(duties.master);
    // These two stop while this agent is still the master.
    if (may_be_master) parts.add(duties.hosts);
    if (may_be_master) parts.add(duties.services);
    if (is_server) add_stuck_master(self, known);
}

// DNS has the saved catalog already.
void show_restored(const Groups& groups) {
    const auto& [self, known, own, outputs, duties, observation] = groups;
    self.process.faces.restore_http(known.restored_answers, known.acl.table());
    outputs.sinks.publish(*known.restored_answers);
    outputs.redirector.publish(narrow(*known.restored_answers, catalog::Scope::plain));
    duties.journal.restored();
    const auto here = narrow(known.restored, catalog::Scope::home);
    self.core.publish(*here);
    known.server_requests.publish(*here);
    if (self.stands_for_master()) {
        duties.hosts.publish(*here);
        duties.services.publish(*here);
        duties.address_keeper.publish(*here);
    }
    observation.restore(*here);
    show_all_sites(groups, *known.restored);
}

}  // namespace

void list_parts(const Groups& groups) {
    list_readers(groups);
    if (groups.known.fallback != nullptr) groups.self.parts.add(*groups.known.fallback);
    add_session(groups.self, groups.known, groups.own);
    list_writers(groups);

    const auto& known = groups.known;
    known.catalog.subscribe_to_all_sites([&](const auto& all) { show_all_sites(groups, *all); });
    known.dynamic_names.subscribe([&](const auto&) { known.keeper.changed(); });
    known.acl.subscribe([&](const auto&) { known.keeper.changed(); });
    if (known.restored) show_restored(groups);
}

}  // namespace agent::main
