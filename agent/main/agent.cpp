#include "agent/main/agent.hpp"

#include "agent/base/config/coord.hpp"
#include "agent/base/config/sinks.hpp"
#include "agent/base/host/program_rights.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/discovery/catalog/meta_settings.hpp"
#include "agent/discovery/registry/retired_host.hpp"
#include "agent/discovery/sinks/sink_pace.hpp"
#include "agent/discovery/sinks/template_sink.hpp"
#include "agent/main/dev_greeting.hpp"
#include "agent/main/options.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/log.hpp"

#include <boost/pfr/ops.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <iterator>
#include <utility>

namespace agent::main {
namespace {

constexpr const char* cannot_work = "reloaded, but this cannot work: ";

void open_http(const Groups& groups) {
    const auto& self = groups.self;
    const auto& known = groups.known;
    const auto& [registrar, quarantine, check_tls, runner, roles, reach, declared] = groups.own;
    const auto& duties = groups.duties;
    auto& observation = groups.observation;
    auto options = http_options(self.config, self.node);
    options.metrics = {[&] { return self.parts.metrics(); }};
    options.servers = self.servers();
    options.terminal = {self.node.name, self.core.is_embedded(), observation.asks_hosts()};
    options.coord_status = [&] {
        auto status = self.core.status(self.status.is_connected());
        if (!known.uses_other_server()) return status;
        const auto away = known.fallback->find_whereabouts();
        status.serves = std::exchange(status.known_leader, true);
        status.stand_in = away.server;
        if (status.leader.empty()) status.leader = away.leader;
        return status;
    };
    options.waits_to_join = self.membership.is_waiting();
    options.has_answers = [&] { return known.restored != nullptr || self.status.is_ready(); };
    options.core_access = client_options(self.config);
    options.core_access.connect = self.core.address();
    options.clock_ms = known.clock_ms();
    options.lookups = &known.lookups;
    options.find_declaration =
        std::bind_front(&sources::DeclaredServices::find_declaration, &declared);
    options.explain_destinations =
        std::bind_front(&connections::Redirector::explain, &groups.outputs.redirector);
    self.process.faces.open_http(
        self.parts,
        std::move(options),
        {.stores = {.io = self.environment.io,
                    .registrar = registrar,
                    .catalog = known.catalog,
                    .kv = known.kv,
                    .consul = known.consul,
                    .notes = duties.notes,
                    .gate = duties.gate,
                    .last_zxid = [&] { return known.client.last_zxid(); },
                    .following = known.following,
                    .server_requests = known.server_requests,
                    .of_modules = self.hooks.for_routes,
                    .expectations = &known.expectations},
         .admin = {.acl = known.acl, .hosts = duties.hosts, .core = self.core.door()},
         .cluster = self.membership.door(),
         .sinks = {.sinks = groups.outputs.sinks,
                   .sink_reports = groups.outputs.sink_reports,
                   .polling_sinks = groups.outputs.polling_sinks,
                   .questions = observation.questions()},
         .status = {.journal = duties.journal,
                    .quarantine = quarantine,
                    .questions = observation.questions(),
                    .look_at_this_host = [&] { return observation.this_host().look_now(); },
                    .entries = &known.quarantine},
         .site = {.expectations = known.expectations,
                  .sites = duties.site_store,
                  .links = duties.links,
                  .client = known.client},
         .extensions = self.process.program.api});
    self.core.serve(std::bind_front(&Faces::serve_http, &self.process.faces),
                    std::bind_front(&sites::Links::accept, &duties.links));
}

// This is for a person, so it has no prefix of the log. A level above `info` silences it.
void greet_developer(const Identity& self) {
    if (!self.process.is_dev || !coord::logger("agent").should_log(spdlog::level::info)) return;
    const auto& faces = self.process.faces;
    const bool has_page =
        self.config.http.page && !self.process.program.sections.missing.contains("http.page");
    std::fputs(dev_greeting(faces.http_addresses(), faces.dns_addresses(), has_page).c_str(),
               stderr);
}

// The agent is ready when every part has the whole catalog.
void follow_readiness(const Identity& self, const Knowledge& known) {
    known.client.on_state([&](auto state) {
        self.status.on_session_state(state);
        self.parts.on_session_state(state);
        known.catalog.set_connected(self.status.is_connected());
    });
    const auto become_ready = [&self] {
        if (!self.status.became_ready()) return;
        const auto& faces = self.process.faces;
        const auto dns = fmt::format("{}", fmt::join(faces.dns_addresses(), ","));
        coord::logger("agent").info("ready node={} http={} dns={} coord={}",
                                    self.node.name,
                                    fmt::join(faces.http_addresses(), ","),
                                    self.config.dns.enabled ? dns : "off",
                                    self.core.address());
        greet_developer(self);
    };
    known.catalog.subscribe([&self, become_ready](const auto& publication) {
        if (publication->synced && publication->connected && !self.status.is_ready())
            self.process.faces.when_answering(become_ready);
    });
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

// Returns a line for each template and command that cannot work.
std::string list_file_faults(const config::Config& config) {
    std::string lines;
    if (const auto fault = host::find_command_fault("[alerts]", config.alerts.command);
        !fault.empty())
        lines = cannot_work + fault + "\n";
    for (const auto& sink : config.sinks) {
        const auto fault = sinks::find_template_fault(sink);
        if (!fault) continue;
        if (sink.as_root && fault->kind == sinks::TemplateFault::Kind::forbidden)
            coord::logger("agent").warn("{}", fault->text);
        else
            lines += cannot_work + fault->text + "\n";
    }
    return lines;
}

// Some of them are empty.
void add_reload_warnings(const config::Config& config,
                         const registry::Registrar& registrar,
                         std::vector<std::string>& warnings) {
    for (const auto& sink : config.sinks) {
        warnings.push_back(sinks::warn_of_long_wait(sink));
        warnings.push_back(config::find_other_braces(
            "\"validate\" of the sink " + sink.name, sink.validate, "{candidate}"));
    }
    for (const auto& [id, service] : registrar.services()) {
        if (service.source != Source::config && service.source != Source::unit) continue;
        const auto warning = catalog::warn_of_service_meta(service.definition.meta);
        if (!warning.empty()) warnings.push_back("service \"" + id + "\": " + warning);
    }
}

}  // namespace

Agent build_agent(const host::Environment& environment, Process process, config::Config config) {
    auto parts = std::make_unique<extension::Parts>();
    const auto& self = build_identity(*parts, environment, std::move(process), std::move(config));
    const auto& known = build_knowledge(self);
    await_core(self);
    const auto& own = build_own_services(self, known);
    const auto& outputs = build_outputs(self, known, own);
    const auto& duties = build_duties(self, known, own);
    auto& observation = parts->own<Observation>(self, known, own, duties.master);
    const auto& groups = parts->own<Groups>(self, known, own, outputs, duties, observation);
    open_http(groups);
    list_parts(groups);
    follow_readiness(self, known);
    return {std::move(parts), groups};
}

Agent::Agent(std::unique_ptr<extension::Parts> parts, const Groups& groups)
    : parts_(std::move(parts)), groups_(groups) {
    warn_of_open_doors(config());
    note_open_access();
}

void Agent::start() {
    const auto& self = groups_.self;
    const auto& known = groups_.known;
    self.membership.start(
        {known.client,
         [&] { return self.core.member(); },
         self.process.restart,
         known.clock_ms(),
         [&](std::string node) { return registry::retire_host(known.client, std::move(node)); },
         self.core.server_list(),
         self.core.door().order,
         [&notes = groups_.duties.notes](std::string node, std::string why) {
             notes.write({.kind = journal::Subject::cluster,
                          .host = std::move(node),
                          .what = "server replaced",
                          .why = std::move(why)});
         }});
    try {
        parts_->start();
    } catch (...) {
        self.disk.join();  // It works for the parts that have started, which are destroyed first.
        throw;
    }
}

void Agent::report_start() const {
    const auto& known = groups_.known;
    status().start(config().dns.enabled && (!known.restored || known.following != nullptr));
}

coord::Task<void> Agent::stop(host::Ending ending) {
    co_await groups_.self.core.send_agents_away();
    co_await parts_->stop(ending);
    status().stop();
}

void Agent::join() const {
    groups_.self.disk.join();
    groups_.self.core.end();
}

void Agent::reload_certificates() const {
    groups_.known.client.reload_tls();
    groups_.self.core.reload_tls();
}

coord::Task<http::Reloaded> Agent::reload(config::Config next) {
    const auto& self = groups_.self;
    auto& declared = groups_.own.declared;
    self.config.access_control = next.access_control;
    note_open_access();
    self.config.grants = next.grants;
    self.config.rate_limits = next.rate_limits;
    const auto rights = permissions(self.config);
    self.process.faces.reload(rights);
    self.core.reload(rights);
    groups_.observation.configure(next.alerts);
    http::Reloaded done;
    for (const auto& apply : self.hooks.reloads)
        std::ranges::move(apply(next), std::back_inserter(done.warnings));
    declared.configure({next.services, next.node_checks, next.repairs}, next.repair_commands);
    declared.reload();
    done.failure = co_await take_sinks(next.sinks);
    done.failure += co_await declared.apply();
    add_reload_warnings(next, groups_.own.registrar, done.warnings);
    std::erase(done.warnings, "");
    for (const auto& warning : done.warnings)
        coord::logger("agent").warn("{}", coord::printable(warning));
    coord::logger("agent").info("services, checks, sinks, rights and log levels reloaded "
                                "services={}",
                                next.services.size());
    done.failure += co_await coord::on_disk(self.disk, [&next] { return list_file_faults(next); });
    co_return done;
}

coord::Task<std::string> Agent::take_sinks(std::vector<config::SinkConfig> next) const {
    const auto is_same = [](const auto& a, const auto& b) { return boost::pfr::eq(a, b); };
    auto& now = groups_.self.config.sinks;
    auto& sinks = groups_.outputs.sinks;
    auto* const following = groups_.known.following;
    if (std::ranges::equal(now, next, is_same)) {
        sinks.retry();
        co_return std::string();
    }
    // A sink would take a service that has not been read for one without instances.
    if (following != nullptr && !co_await following->read_for(now, next))
        co_return "the sinks stay as they were: the core has not sent the services of the new "
                  "sinks\n";
    now = next;
    co_await sinks.replace(std::move(next));
    if (following != nullptr) following->follow_sinks(now);
    sinks.publish(groups_.known.answers.correct_all(groups_.known.everything(catalog::Scope::all)));
    co_return std::string();
}

// On loopback, it is the operator's choice.
void Agent::note_open_access() {
    auto places = config::has_plain_clients(config().coord) ? config().coord.listen
                                                            : std::vector<std::string>();
    places.insert(places.end(), config().http.listen.begin(), config().http.listen.end());
    places.insert(places.end(), config().http.tls_listen.begin(), config().http.tls_listen.end());
    std::erase_if(places, [](const auto& listen) {
        const auto place = net::parse_host_port(listen);
        return listen.starts_with("unix:") || !place || net::is_loopback_host(place->host);
    });
    if (places.empty() || config().access_control == config::AccessControl::on)
        open_access_.clear();
    else
        open_access_.raise(fmt::format(
            "access_control is not \"on\", so any host that reaches {} can change everything",
            fmt::join(places, " or ")));
}

}  // namespace agent::main
