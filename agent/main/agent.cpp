#include "agent/main/agent.hpp"

#include "agent/base/config/coord.hpp"
#include "agent/base/host/boot_id.hpp"
#include "agent/base/host/core_session.hpp"
#include "agent/base/host/process.hpp"
#include "agent/base/model/process_label.hpp"
#include "agent/base/model/tag_check.hpp"
#include "agent/base/net/server_link.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/cloned_host.hpp"
#include "agent/discovery/catalog/selection.hpp"
#include "agent/discovery/checks/alias_check.hpp"
#include "agent/discovery/connections/silence_watch.hpp"
#include "agent/discovery/dns_updates/lease_reaper.hpp"
#include "agent/discovery/registry/member_znode.hpp"
#include "agent/discovery/registry/shutdown_drain.hpp"
#include "agent/discovery/sources/abandoned_sources.hpp"
#include "agent/discovery/sources/tag_overrides.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/log.hpp"

#include <boost/pfr/ops.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <variant>

namespace agent::main {
namespace {

using std::chrono_literals::operator""s;
using std::chrono_literals::operator""ms;
namespace asio = boost::asio;
using extension::Parts;

// Adds the names of the sockets that systemd keeps to `stored`.
std::unique_ptr<net::KeptSockets> take_sockets(std::set<std::string>& stored) {
    if (!host::ServiceManager::is_present()) return nullptr;
    auto store = host::ServiceManager::socket_store();
    store.keep = [&stored, keep = store.keep](const auto& name, int descriptor) {
        stored.insert(name);
        keep(name, descriptor);
    };
    return std::make_unique<net::KeptSockets>(host::ServiceManager::take_sockets(),
                                              std::move(store));
}

void warn_of_open_doors(const config::Config& config) {
    if (config.access_control != config::AccessControl::on)
        coord::logger("agent").warn(
            "access control is off: anyone who can reach the HTTP API or the core can change "
            "everything; access_control = \"warn\" logs what \"on\" would refuse");
    if (config::has_plain_clients(config.coord))
        coord::logger("agent").warn(
            "other hosts may use the core without TLS listen={}: 'roster invite' lets them join "
            "with certificates",
            fmt::join(config.coord.listen, ","));
}

connections::SilenceRules silence_rules(const config::Config& config, const NodeRecord& node) {
    return {.node = node.name,
            .question = catalog::dns_question(config.dns, config.zone),
            .close_dead = config.connections.close_dead,
            .problem_after = config.coord.session_timeout * 3 / 2};
}

journal::Entry name_key_end(const consul::Session& session, const keys::KvEntry& entry) {
    return {.kind = journal::Subject::key,
            .key = entry.key,
            .what = session.deletes_keys() ? "removed" : "released",
            .why = session.name == expiry_session ? "its --ttl has run out" : "its session ended"};
}

}  // namespace

Agent::Agent(const extension::Program& program,
             config::ConfigFiles config_files,
             config::Config config,
             std::string refused)
    : program_(program),
      config_files_(std::move(config_files)),
      config_(std::move(config)),
      data_(config_.data_dir),
      membership_(io_, config_, membership_options(!config_files_.is_dev())),
      node_(node_record(config_, config_.node_id.empty() ? data_.node_id() : config_.node_id)),
      sockets_(take_sockets(stored_sockets_)),
      core_(
          io_,
          config_,
          membership_,
          [this](const auto& client) { http_.serve(client); },
          [this](const auto& client) { links_.accept(client); }),
      // After a rename, the old session would keep the registrations under the old name.
      session_of_(coord::percent_encode(node_.name) + "@" + core_.ensemble()),
      declared_(io_,
                registrar_,
                {config_.services_dir,
                 config_.checks.enable_local_script_checks ? config::Scripts::allowed
                                                           : config::Scripts::refused,
                 [this](const auto& check, const auto& status) {
                     runner_.reported(check, status);
                     hooks_.on_unit_changed();
                 },
                 [this](const auto& id, auto since) { reach_.unit_started(id, since); }}),
      sink_options_{.clock_ms = wall_clock_ms,
                    .report = [this](const auto& sink,
                                     auto report) { sink_reports_.put(sink, std::move(report)); },
                    .datacenter = config_.datacenter} {
    warn_of_open_doors(config_);
    note_open_access();
    declared_.configure({config_.services, config_.node_checks, config_.repairs},
                        config_.repair_commands);
    status_.set_refused(std::move(refused));
    list_parts();
    if (restored_) {
        http_.publish(restored_);
        http_.publish(acl_.table());
        sinks_.publish(*restored_);
        redirector_.publish(narrow(*restored_, catalog::Scope::plain));
        journal_.restored();
        const auto here = narrow(restored_, catalog::Scope::home);
        core_.publish(*here);
        server_requests_.publish(*here);
        if (stands_for_master()) hosts_.publish(*here);
        if (stands_for_master()) services_.publish(*here);
        if (stands_for_master()) address_keeper_.publish(*here);
        observation_.restore(*here);
        show_all_sites(*restored_);
    }
    client_.on_state([this](auto state) { on_session_state(state); });
    registrar_.on_checks_changed([this](const auto& ids) {
        for (const auto& id : ids) {
            const auto check = registrar_.checks().get(id);
            check ? runner_.put(*check) : runner_.remove(id);
        }
        declared_.update_checks(ids);
        roles_.update_checks(ids);
    });
    registrar_.set_is_new_service([this](auto name) {
        return follows_all() && catalog_.synced() && !catalog_.find_service(name);
    });
    registrar_.on_ttl_reported(
        [this](const auto& id) { runner_.reported(id, found_status(registrar_.checks().at(id))); });
    if (sockets_) sockets_->settle();
}

// In start order. The parts stop in reverse, and get all publications in this order.
void Agent::list_parts() {
    // If the catalog has only a part, DNS and HTTP get more than that, and the servers keep the
    // journal.
    const auto of_faces = following_ ? Parts::Catalog::withheld : Parts::Catalog::all_sites;
    catalog_.subscribe_to_all_sites([this](const auto& all) { parts_.publish_all_sites(all); });
    if (following_) {
        if (dns_) following_->show_to([this](const auto& shown) { dns_->publish(shown); });
        following_->show_to([this](const auto& shown) { http_.publish(shown); });
        following_->follow_sinks(config_.sinks);
        registrar_.on_write([this](auto path) { following_->follow_own(path); });
        parts_.add(*following_, Parts::Catalog::all_sites);
    }
    if (dns_) parts_.listen(*dns_, of_faces);  // It is running already, and stops last.

    parts_.listen(status_);

    // These show what the agent knows, with or without a session.
    parts_.add(http_, of_faces);
    parts_.add(notes_);
    parts_.add(session_keeper_);
    parts_.add(catalog_);
    parts_.add(kv_);
    parts_.add(acl_);
    parts_.add(consul_);
    consul_.on_key_ended([this](const auto& session, const auto& entry) {
        notes_.write(name_key_end(session, entry));
    });
    parts_.add(bulletins_);
    parts_.add(expectations_);
    if (stands_for_master()) parts_.add(hosts_);
    parts_.add(dynamic_names_);
    // No lease expires before the cluster's time is known.
    parts_.make<dns_updates::LeaseReaper>(
        io_, client_, node_.name, [this] { return clock_.is_known() ? clock_.now_ms() : 0; });
    parts_.make<catalog::ClonedHost>(
        node_,
        [this](auto name) { return catalog_.find_node(name); },
        config_.node_id.empty() ? [this] { data_.forget_node_id(); } : std::function<void()>());
    parts_.add(name_links_, Parts::Catalog::plain_names);
    parts_.add(redirector_, Parts::Catalog::plain_names);
    if (config_.connections.is_virtual || config_.connections.close_dead)
        parts_.make<connections::SilenceWatch>(
            io_,
            root_work_,
            silence_rules(config_, node_),
            restored_ ? narrow(restored_, catalog::Scope::home).get() : nullptr);
    parts_.add(name_waits_);
    if (stands_for_master()) parts_.add(address_keeper_);

    parts_.make<host::CoreSession>(
        client_,
        data_,
        disk_,
        host::CoreSessionOptions{session_of_,
                                 [this]() -> coord::Task<bool> {
                                     const bool had_services = co_await registrar_.withdraw();
                                     co_return had_services || !is_alone();
                                 },
                                 [this] { return core_.has_leader(); }});

    list_writers();

    // The agent is ready when every part has the whole catalog.
    catalog_.subscribe([this](const auto& publication) {
        if (!publication->synced || !publication->connected || status_.is_ready()) return;
        dns_ ? dns_->when_compiled([this] { became_ready(); }) : became_ready();
    });
    dynamic_names_.subscribe([this](const auto&) { keeper_.changed(); });
    acl_.subscribe([this](const auto&) { keeper_.changed(); });
}

// These write, so they stop before the session ends.
void Agent::list_writers() {
    parts_.add(clock_);
    parts_.add(keeper_, Parts::Catalog::all_sites);
    parts_.add(addresses_, Parts::Catalog::plain_names);
    parts_.add(journal_, following_ ? Parts::Catalog::withheld : Parts::Catalog::published);
    parts_.add(registrar_);
    parts_.make<sources::TagOverrides>(client_, registrar_);
    parts_.add(runner_);
    parts_.add(roles_);
    parts_.add(core_);
    parts_.add(membership_);
    parts_.add(address_);
    parts_.add(reach_);
    parts_.make<registry::ShutdownDrain>(
        io_,
        registrar_,
        [this](const auto& service) { return longest_ttl(service); },
        [this] { return confirm_with_sites(); });
    list_sources();
    if (core_.is_embedded()) parts_.add(exchange_, Parts::Catalog::all_sites);
    parts_.add(sink_reports_);
    parts_.add(polling_sinks_);
    parts_.add(sinks_, Parts::Catalog::all_sites);
    parts_.add(site_store_);
    if (stands_for_master()) observation_.stand_for_master();
    catalog_.subscribe_to_all_sites([this](const auto& all) { show_all_sites(*all); });
    parts_.add(observation_);
    if (stands_for_master())
        parts_.make<alerts::MajorityWatch>(
            io_, disk_, observation_.alert_command(), majority_options());
    parts_.add(gate_);
    parts_.add(server_requests_);
    for (const auto build : program_.tools) build(for_modules());
    master_.add(acl_);
    master_.add(links_);
    if (!config_.member_path.empty())
        parts_.make<registry::MemberZnode>(client_, config_.member_path, node_);
    if (core_.is_embedded()) parts_.add(links_);
    if (stands_for_master()) parts_.add(master_);
    if (stands_for_master()) parts_.add(services_);  // It stops while it is still the master.
    if (core_.is_embedded()) parts_.make<overview::StuckMaster>(client_, stuck_master_options());
}

void Agent::list_sources() {
    parts_.add(declared_);
    for (const auto build : program_.sources) build(for_modules());
    parts_.make<sources::AbandonedSources>(
        client_, catalog_, config_.source_nodes, [this] { return master_.is_elected(); });
}

extension::Agent Agent::for_modules() {
    const auto find_api = [this] {
        const auto listen = with_ports(config_.http.listen, http_.ports());
        return listen.empty() ? "" : listen.front();
    };
    return {.parts = parts_,
            .master = master_,
            .hooks = hooks_,
            .config = config_,
            .config_file = config_files_.path(),
            .node = node_,
            .is_server = core_.is_embedded(),
            .has_root_helper = sockets_ && !config_files_.is_dev(),
            .is_ready = [this] { return status_.is_ready(); },
            .find_api = find_api,
            .wall_clock_ms = wall_clock_ms,
            .disk = disk_,
            .client = client_,
            .clock = clock_,
            .catalog = catalog_,
            .restored = restored_,
            .server_requests = server_requests_,
            .bulletins = bulletins_,
            .registrar = registrar_,
            .runner = runner_,
            .declared = declared_,
            .gate = gate_,
            .notes = notes_,
            .ill = observation_.ill(),
            .examine = std::bind_front(&Observation::examine, &observation_),
            .has_full_disk = [this] { return observation_.has_full_disk(); }};
}

// All else that these two get is only of this site.
void Agent::show_all_sites(const catalog::Publication& publication) {
    observation_.publish_all_sites(publication);
    if (!following_) journal_.publish_all_sites(publication);
}

failover::SiteStoreOptions Agent::site_store_options() {
    return {.is_master = [this] { return master_.is_elected(); },
            .clock_ms = [this] { return clock_.is_known() ? clock_.now_ms() : 0; },
            .note_end =
                [this](const std::string& site) {
                    return notes_.make(
                        {.key = site, .what = "site undrained", .why = "its time has run out"});
                }};
}

// A host that shuts down waits a second at most, and goes on whatever the answer is.
coord::Task<void> Agent::confirm_with_sites() {
    if (!failover::has_other_sites(catalog_.sites().get())) co_return;
    if (!server_requests_.is_member()) {
        static_cast<void>(co_await site_store_.confirm(1s));
        co_return;
    }
    net::HttpRequest request;
    request.method = "PUT";
    request.url = "/v1/roster/site-confirmation?within=1s";
    request.timeout = 2s;
    co_await server_requests_.pass_on(std::move(request));
}

coord::ClientOptions Agent::client_options() {
    auto options = core_.client_options();
    options.resume = data_.load_session(session_of_);
    return options;
}

catalog::CatalogKeeperOptions Agent::keeper_options() {
    const auto collect = [this]() -> std::function<catalog::SavedCatalog()> {
        catalog::SavedCatalog catalog;
        catalog_.save(catalog);
        if (following_) following_->save(catalog);
        return [catalog = std::move(catalog),
                names = dynamic_names_.all(),
                acl = acl_.table()]() mutable {
            catalog.acl = rights::encode(*acl);
            for (const auto& name : names)
                catalog.dynamic_names.emplace_back(name->name, dns_updates::encode(*name));
            return std::move(catalog);
        };
    };
    // A part must never be taken for the whole, not even by an earlier release.
    auto file = config_.data_dir / "catalog";
    auto other = config_.data_dir / "catalog-part";
    if (following_) std::swap(file, other);
    std::error_code ignored;
    std::filesystem::remove(other, ignored);
    return {file, core_.ensemble(), wall_clock_ms, collect};
}

// Starts DNS with the saved catalog, and returns that.
std::shared_ptr<const catalog::Publication> Agent::answer_from_file() {
    if (config_.dns.enabled) {
        auto options = dns_options(config_);
        options.agent_io = &io_;
        options.updates.emplace(
            dns::UpdateBackend{dynamic_entries_, [this] { return clock_.now_ms(); }});
        options.exact_at = [this] { return exact_at(); };
        options.sockets = sockets_.get();
        if (following_) options.following = &*following_;
        if (config_.connections.is_virtual)
            options.know_virtual = [this](auto name) { return name_waits_.know(std::move(name)); };
        dns_.emplace(std::move(options));
        dns_->receive();
    }
    std::shared_ptr<const catalog::Publication> restored;
    if (const auto saved = data_.was_with_first_release() ? std::nullopt : keeper_.load()) {
        restored = catalog_.restore(*saved, wall_clock_ms());
        coord::logger("agent").info("answering from the saved catalog services={} age_s={}",
                                    saved->services.size(),
                                    restored->age / 1s);
        const auto names = dynamic_names_.restore(*saved);
        acl_.restore(saved->acl);
        if (dns_) dns_->restore(restored, names);
        if (following_) following_->restore(*saved, *restored);
        keeper_.confirm();
    }
    if (dns_) dns_->start();
    return restored;
}

// Waits for the core. Returns this host, with its place in the embedded core.
NodeRecord Agent::know_core() {
    core_.wait();
    node_.follows_asked = !follows_all();
    node_.is_sidecar = config_.cluster.sidecar && !core_.is_embedded();
    if (core_.is_embedded()) {
        node_.raft_id = fmt::format("{:016x}", core_.member());
        const auto& peers = config_.coord.peer_address;
        node_.raft_address = peers.empty() ? core_.address() : peers;
    }
    return node_;
}

connections::AddressStoreOptions Agent::address_options() {
    connections::AddressStoreOptions options{config_.connections,
                                             config_.data_dir / "virtual-addresses",
                                             core_.ensemble(),
                                             [this] { return everything(catalog::Scope::plain); }};
    if (!following_) return options;
    options.origin += " " + host::boot_id();  // After a reboot, no program has an address.
    options.always = config_.catalog.always;
    options.follow = [this](std::string service) { return following_->read(std::move(service)); };
    return options;
}

overview::HostKeeperOptions Agent::host_keeper_options() {
    overview::HostKeeperOptions options{.clock_ms = [this] { return clock_.now_ms(); }};
    if (core_.is_embedded()) options.list_servers = [this] { return core_.list_servers(); };
    return options;
}

overview::StuckMasterOptions Agent::stuck_master_options() {
    return {.lock = std::string(consul::master_path),
            .leads = [this] { return core_.status(true).leads; },
            .list_servers = host_keeper_options().list_servers,
            .find_server =
                [this](const std::string& name) {
                    const auto node = catalog_.find_node(name);
                    return node ? node->record.raft_id : std::string();
                }};
}

alerts::MajorityWatchOptions Agent::majority_options() {
    const auto has_session = [this] { return client_.state() == coord::SessionState::connected; };
    const auto is_chosen = [this] {
        if (core_.is_embedded()) return true;
        catalog::SavedCatalog known;
        catalog_.save(known);
        return alerts::is_chosen_to_tell(node_.name, known.nodes);
    };
    return {.node = node_.name,
            .member = core_.is_embedded() ? core_.member() : 0,
            .file = config_.data_dir / "majority-lost",
            .has_leader =
                [this, has_session] {
                    return core_.is_embedded() ? core_.has_leader() : has_session();
                },
            .has_session = has_session,
            .list_servers = host_keeper_options().list_servers,
            .is_chosen = is_chosen,
            .record = [this](auto entry) { journal_.add({std::move(entry)}); },
            .note = [this](auto entry) { notes_.write(std::move(entry)); },
            .clock_ms = [this] { return clock_.now_ms(); }};
}

// In a cluster of ours, only agents of servers may write what the master tells. On an existing
// ensemble, all that know everything are equal.
bool Agent::stands_for_master() const {
    if (membership_.is_waiting()) return false;
    return core_.is_embedded() || (membership_.cluster().empty() && follows_all());
}

// Returns why this agent must know all services; empty if it need not.
std::string_view Agent::find_need_for_all() const {
    if (core_.is_embedded()) return "this host runs a server of the core";
    // Secondaries copy the whole zone, and an update may depend on any name in it.
    const auto& dns = config_.dns;
    if (dns.enabled && !(dns.transfers.empty() && dns.updates.empty()))
        return "dns.transfer or dns.update is set";
    return config_.need_for_all;
}

bool Agent::follows_all() const {
    return config_.catalog.follow == config::Follow::all || !find_need_for_all().empty();
}

net::Servers Agent::servers() const {
    net::Servers servers{.urls = config_.catalog.servers};
    if (!membership_.cluster().empty() && config_.coord.connect_tls.enabled) {
        servers.certificate = config_.coord.connect_tls.files;
        servers.joined = split_servers(config_.coord.connect);
    }
    return servers;
}

std::unique_ptr<following::Following> Agent::make_following() {
    if (follows_all()) {
        if (config_.catalog.follow == config::Follow::asked)
            coord::logger("agent").info("following all services why=\"{}\"", find_need_for_all());
        return nullptr;
    }
    const auto own_services = [this] {
        std::set<std::string> names;
        for (const auto& [id, service] : registrar_.services())
            names.insert(service.definition.name);
        return names;
    };
    const auto ask = [link = std::make_shared<net::ServerLink>(io_, servers())](auto request,
                                                                                auto present) {
        return link->send(std::move(request), std::move(present), [](const auto& reply) {
            return reply.status != 200;
        });
    };
    const auto is_kept = [this](const auto& service) { return addresses_.was_asked(service); };
    return std::make_unique<following::Following>(
        io_,
        catalog_,
        following::FollowingOptions{config_.catalog, node_.name, own_services, ask, is_kept});
}

// No other agent can join this one's core.
bool Agent::is_alone() const { return core_.is_embedded() && config_.coord.peer_listen.empty(); }

checks::CheckRunnerOptions Agent::runner_options() {
    auto options = check_runner_options(config_);
    options.quarantine = &quarantine_;
    options.ttl_left = [this](const auto& id) { return registrar_.ttl_left(id); };
    options.make_other_probe = [this](const auto& check) -> std::unique_ptr<checks::Probe> {
        if (check.kind == CheckKind::docker) return hooks_.make_container_probe(check);
        return std::make_unique<checks::AliasCheck>(registrar_, catalog_, following_.get(), check);
    };
    return options;
}

checks::CheckReports Agent::check_reports() {
    return {
        .status = [this](const auto& id, auto status) { registrar_.set_check_status(id, status); },
        .deregister =
            [this](const auto& id) {
                coord::spawn(io_, "deregister", [this, id]() -> coord::Task<void> {
                    registrar_.report_failure(
                        id, "it was deregistered because a check stayed critical");
                    co_await registrar_.deregister_service(id);
                });
            }};
}

Surroundings Agent::surroundings() {
    return {client_,
            config_,
            node_,
            membership_.cluster(),
            core_,
            clock_,
            bulletins_,
            registrar_,
            runner_,
            declared_,
            hooks_,
            [this] { master_.step_down(); },
            [this](overview::OwnState own) {
                http_.publish(std::make_shared<const overview::OwnState>(std::move(own)));
            },
            [this] { return parts_.problems(master_.is_elected()); },
            [this] {
                auto metrics = http_.tls_metrics();
                if (dns_) append(metrics, dns_->metrics());
                return metrics;
            }};
}

sites::LinksOptions Agent::links_options() {
    const auto await_catalog = [this]() -> coord::Task<void> {
        static_cast<void>(co_await catalog_.reached_with_sites(client_.last_zxid(), 5s));
    };
    const auto list_servers = [this] {
        catalog::SavedCatalog known;
        catalog_.save(known);
        std::vector<NodeRecord> servers;
        for (const auto& node : known.nodes)
            if (!node->record.raft_id.empty()) servers.push_back(node->record);
        return servers;
    };
    const auto note = [this](std::string site, std::string what, std::string by) {
        notes_.write({.key = std::move(site), .what = std::move(what), .by = std::move(by)});
    };
    return {.datacenter = config_.datacenter,
            .clock_ms = [this] { return clock_.now_ms(); },
            .credentials = membership_.server_credentials(),
            .check_host = [this] { return membership_.check_for_link(); },
            .found = [this](const auto& address) { return membership_.found_for_link(address); },
            .await_catalog = await_catalog,
            .list_servers = list_servers,
            .note = note,
            .use = std::bind_front(&remote::Exchange::use, &exchange_)};
}

gate::GateOptions Agent::gate_options() {
    return {node_.name,
            [this] { return clock_.now_ms(); },
            [this](const auto& id) {
                return !registrar_.services().contains(id) ||
                       registrar_.service_health(id) == Health::critical;
            },
            [this](const auto& service) {
                return catalog::spellings_in_byte_order(expectations_.records(), service);
            }};
}

nss::NameLinkOptions Agent::link_options() const {
    auto options = name_link_options(config_);
    if (config_files_.is_dev() && !options.wanted) options.wanted = false;
    if (dns_ && config_.connections.is_virtual)
        options.find_virtual = [this](const auto& service) { return dns_->find_virtual(service); };
    return options;
}

host::AgentStatusOptions Agent::status_options() {
    return {.node = node_.name,
            .core = core_.ensemble(),
            .is_alone = is_alone(),
            .core_waits_for = [this] { return core_.waits_for(); },
            .turn_core = [this](auto then) { core_.turn(std::move(then)); }};
}

std::vector<std::string> Agent::with_ports(std::vector<std::string> listen,
                                           const std::vector<std::uint16_t>& ports) {
    for (std::size_t i = 0; i < listen.size(); ++i) {
        if (listen[i].starts_with("unix:")) continue;
        listen[i].resize(listen[i].rfind(':') + 1);
        listen[i] += std::to_string(ports.at(i));
    }
    return listen;
}

std::vector<std::string> Agent::dns_listen() const {
    auto listen = config_.dns.listen;
    const auto& more = config_.dns.one_listen;
    listen.insert(listen.end(), more.begin(), more.end());
    return with_ports(std::move(listen), dns_->ports());
}

http::ServerOptions Agent::http_options() {
    auto options = agent::main::http_options(config_, node_);
    options.metrics = {host::process_metrics, [this] { return parts_.metrics(); }};
    if (dns_) options.dns_listen = dns_listen();
    if (dns_) options.find_virtual = [this](auto service) { return dns_->find_virtual(service); };
    options.sockets = sockets_.get();
    options.servers = servers();
    options.terminal = {node_.name, core_.is_embedded(), observation_.asks_hosts()};
    options.coord_status = [this] { return core_.status(status_.is_connected()); };
    options.waits_to_join = membership_.is_waiting();
    options.has_answers = [this] { return restored_ != nullptr || status_.is_ready(); };
    options.core_access = agent::main::client_options(config_);
    options.core_access.connect = core_.address();
    options.clock_ms = [this] { return clock_.now_ms(); };
    options.leave = [this] {
        asio::post(io_, [this] { stop("told to leave", host::Ending::leaves); });
    };
    options.restart = [this] {
        asio::post(io_, [this] {
            if (end_ == End::exit && !stopping_since_) start_again("the configuration has changed");
        });
    };
    options.reload = [this]() -> coord::Task<http::Reloaded> {
        auto failure = co_await reload();
        co_return http::Reloaded{std::move(failure), config_files_.awaiting_restart()};
    };
    options.find_declaration = [this](const auto& id) { return declared_.find_declaration(id); };
    return options;
}

http::AgentParts Agent::http_parts() {
    return {
        .stores = {.io = io_,
                   .registrar = registrar_,
                   .catalog = catalog_,
                   .kv = kv_,
                   .consul = consul_,
                   .notes = notes_,
                   .gate = gate_,
                   .last_zxid = [this] { return client_.last_zxid(); },
                   .following = following_.get(),
                   .server_requests = server_requests_,
                   .of_modules = hooks_.for_routes},
        .admin = {.acl = acl_, .hosts = hosts_, .core = core_.door()},
        .cluster = membership_.door(),
        .sinks = {.sinks = sinks_, .sink_reports = sink_reports_, .polling_sinks = polling_sinks_},
        .status = {.journal = journal_,
                   .quarantine = quarantine_,
                   .questions = observation_.questions(),
                   .look_at_this_host = [this] { return observation_.this_host().look_now(); }},
        .site = {.expectations = expectations_, .sites = site_store_, .links = links_},
        .extensions = program_.api};
}

// How long resolvers may cache an answer with the service.
std::chrono::seconds Agent::longest_ttl(const std::string& service) const {
    const auto view = catalog::unite(catalog_.find_spellings(service));
    return view && dns_ ? catalog::longest_ttl(config_.dns, *view) : 0s;
}

// Returns the transaction at which everything published is exact; nothing while a change is
// pending.
std::optional<CatalogIndex> Agent::exact_at() const {
    const auto catalog = catalog_.exact_at();
    const auto names = dynamic_names_.exact_at();
    if (!catalog || !names) return std::nullopt;
    return std::max(*catalog, *names);
}

// Returns the whole catalog, for parts that start to follow it now.
catalog::Publication Agent::everything(catalog::Scope scope) const {
    catalog::SavedCatalog known;
    catalog_.save(known);
    catalog::Publication everything;
    everything.index = known.index;
    everything.synced = status_.is_ready();
    everything.connected = status_.is_connected();
    // The saved catalog lacks held instances.
    for (const auto& service : list_whole(known))
        everything.services.push_back({nullptr, catalog_.find_whole(service->name)});
    everything.sites = known.sites;
    return narrow(everything, scope);
}

}  // namespace agent::main
