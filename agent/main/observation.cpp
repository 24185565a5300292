#include "agent/main/observation.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/main/options.hpp"
#include "agent/status/overview/majority.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace agent::main {
namespace {

overview::LastLookups find_last_lookups(const catalog::LookupTimes& times,
                                        const std::string& service) {
    const auto now = steady_now();
    const auto dns = times.find(catalog::LookupWay::dns, service, now);
    const auto http = times.find(catalog::LookupWay::http, service, now);
    const auto count = [](std::chrono::seconds time) {
        return static_cast<std::uint32_t>(time.count());
    };
    overview::LastLookups last{.known_for = count(std::min(dns.known_for, http.known_for))};
    if (dns.ago) last.by_dns = count(*dns.ago);
    if (http.ago) last.by_http = count(*http.ago);
    return last;
}

}  // namespace

Observation::Observation(const Identity& self,
                         const Knowledge& known,
                         const OwnServices& own,
                         extension::Master& master)
    : self_(self),
      known_(known),
      own_(own),
      host_(self.environment.io,
            self.environment.threads,
            self.environment.disks,
            host_options(master)),
      witness_(
          known.client, self.environment.network, self.environment.prober, ill_, witness_options()),
      alerts_(self.environment.io, self.environment.programs, self.config.alerts),
      alerter_(self.environment.io, known.bulletins, alerts_, alerter_options()),
      investigation_(known.client, ill_, known.bulletins, investigation_options(master)),
      questions_(known.client, questions_options()) {
    if (self.stands_for_master())
        picture_.emplace(verdict::dns_question(self.config.dns, self.config.zone), [&known] {
            return Now{steady_now(), known.clock.now_ms()};
        });
}

void Observation::start() {
    host_.start();
    questions_.start();
}

void Observation::stop() {
    questions_.stop();
    end();
    alerts_.stop();
    witness_.stop();
    host_.stop();
}

void Observation::on_session_state(coord::SessionState state) {
    witness_.on_session_state(state);
    questions_.on_session_state(state);
}

void Observation::publish(const catalog::Publication& publication) {
    ill_.publish(publication);
    witness_.publish(publication);
    investigation_.publish(publication);
}

void Observation::publish_all_sites(const catalog::Publication& publication) {
    if (picture_) picture_->apply(publication);
}

void Observation::publish(const bulletins::Bulletins& bulletins) {
    const auto majority = overview::count_majority(bulletins.core.servers);
    is_core_at_risk_ = majority.voters > 1 && majority.may_fail == 0;
    witness_.publish(bulletins);
    investigation_.publish(bulletins);
    alerter_.publish(bulletins);
    if (picture_) picture_->apply(bulletins);
}

void Observation::publish(const expectations::Expectations& expectations) {
    if (picture_) picture_->apply(expectations);
}

void Observation::publish(const gate::PlannedWork& planned) {
    if (picture_) picture_->apply(planned);
}

void Observation::begin(coord::Zxid fence) {
    investigation_.begin();
    alerter_.begin(fence);
}

void Observation::end() {
    alerter_.end();
    investigation_.end();
}

alerts::AlerterOptions Observation::alerter_options() {
    constexpr auto all = std::numeric_limits<std::size_t>::max();
    return {.look = [this] { return picture_.value().look({}, all); },
            .clock_ms = known_.clock_ms()};
}

std::vector<coord::Metric> Observation::metrics() const {
    auto all = alerts_.metrics();
    append(all, investigation_.metrics());
    append(all, questions_.metrics());
    return all;
}

overview::HostWatchOptions Observation::host_options(const extension::Master& master) {
    overview::HostWatchOptions options{
        .node = self_.node.name,
        .version = self_.node.version,
        .data_dir = self_.config.data_dir,
        .find_clients =
            std::bind_front(overview::find_clients, std::cref(self_.environment.network)),
        .clock_ms = wall_clock(self_.environment.clocks),
        .clock_ahead_ms = [this] { return known_.clock.ahead().count(); },
        .metrics =
            [this] {
                auto metrics = self_.core.metrics();
                append(metrics, known_.client.metrics());
                append(metrics, self_.process.faces.metrics());
                return metrics;
            },
        .problems = [this, &master] { return self_.parts.problems(master.is_elected()); },
        .publish =
            [this](const auto& now) { own_.registrar.set_problems(now, overview::sum_up(now)); },
        .show =
            [this](overview::OwnState own) {
                if (picture_) picture_->apply(own);
                self_.process.faces.show(
                    std::make_shared<const overview::OwnState>(std::move(own)));
            },
        .doubts_writes = [this] { return is_core_at_risk_ && self_.core.is_embedded(); }};
    if (!self_.core.is_alone()) options.try_write = [this] { return try_write(); };
    options.uses_other_server = [this] { return known_.uses_other_server(); };
    return options;
}

// It changes a key, because a disk that fills refuses these writes first. No key has this version.
coord::Task<coord::Error> Observation::try_write() const {
    auto& client = known_.client;
    if (client.state() != coord::SessionState::connected) co_return coord::Errc::connection_loss;
    std::vector<coord::Op> nothing;
    nothing.emplace_back(coord::SetDataOp{
        std::string(kv_root) + "/trial", {}, std::numeric_limits<std::int32_t>::max()});
    const auto written = co_await client.multi(std::move(nothing));
    co_return written ? coord::Error() : written.error();
}

diagnosis::WitnessOptions Observation::witness_options() {
    return {
        .node = self_.node.name,
        .address = self_.node.address,
        .look_at_process = [this](const auto& id, auto& saw) { look_at_process(id, saw); },
        .find_full_disk = [this] { return host_.find_full_disk(); },
        .find_tried = [this](const std::string& id) { return self_.hooks.find_failed_repair(id); }};
}

diagnosis::InvestigationOptions
Observation::investigation_options(extension::Master& master) const {
    return {.node = self_.node.name,
            .clock_ms = known_.clock_ms(),
            .has_full_disk = [this] { return host_.has_full_disk(); },
            .step_down = [&master] { master.step_down(); }};
}

// Only a cluster with an authority of its own gives every host a certificate.
overview::QuestionsOptions Observation::questions_options() {
    overview::QuestionsOptions options{
        .node = self_.node.name,
        .clock_ms = wall_clock(self_.environment.clocks),
        .ask_here = [this](auto of) { return host_.ask(std::move(of)); },
        .find_lookups = std::bind_front(find_last_lookups, std::cref(known_.lookups))};
    const auto& coord = self_.config.coord;
    if (self_.membership.cluster().empty()) return options;
    if (coord.connect_tls.enabled) {
        options.certificate = coord.connect_tls.files;
        options.servers = split_servers(coord.connect);
    } else if (!coord.tls.listen.empty()) {
        options.certificate = coord.tls.files;
        options.at = coord.tls.listen.front();
    }
    return options;
}

void Observation::look_at_process(const std::string& service_id, diagnosis::Sighting& saw) const {
    const auto& services = own_.registrar.services();
    const auto service = services.find(service_id);
    if (service == services.end()) return;
    const auto& definition = service->second.definition;
    std::vector<std::string> checked_units;
    for (const auto& id : own_.registrar.checks_of(service_id)) {
        const auto check = own_.registrar.checks().at(id);
        if (!check.definition.systemd.empty()) checked_units.push_back(check.definition.systemd);
        if (check.status.health != Health::critical) continue;
        saw.is_late = saw.is_late || own_.runner.timed_out(id);
        diagnosis::look_at(check.definition, definition.port, saw);
    }
    // A service may check the units of others, too. Their end is not its own.
    const bool is_implied = definition.unit.empty() && checked_units.size() == 1;
    const auto& unit = is_implied ? checked_units.front() : definition.unit;
    if (const auto* found = own_.declared.find_unit(unit)) diagnosis::look_at(*found, saw);
}

coord::Task<diagnosis::Sighting> Observation::examine(const std::string& service_id) {
    const auto& services = own_.registrar.services();
    const auto found = services.find(service_id);
    if (found == services.end()) return witness_.examine(service_id, {});
    const auto& service = found->second.definition;
    const auto& address = service.address.empty() ? self_.node.address : service.address;
    return witness_.examine(service_id, {address, service.port});
}

Problems Observation::problems() const {
    auto all = alerts_.problems();
    if (auto failure = self_.hooks.find_failed_repair(""); !failure.empty())
        all.push_back({.name = repair_has_failed, .text = std::move(failure)});
    return all;
}

}  // namespace agent::main
