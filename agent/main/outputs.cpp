#include "agent/discovery/verdict/selection.hpp"
#include "agent/main/groups.hpp"
#include "agent/main/options.hpp"

#include <chrono>
#include <functional>
#include <utility>

namespace agent::main {
namespace {

std::chrono::milliseconds time_to_drop_a_host(const config::Config& config) {
    return config.coord.session_timeout * 3 / 2;
}

nss::NameLinkOptions link_options(const Identity& self) {
    auto options = name_link_options(self.config);
    if (self.process.is_dev && !options.wanted) options.wanted = false;
    if (self.config.dns.enabled && self.config.connections.is_virtual)
        options.find_virtual = std::bind_front(&Faces::find_virtual, &self.process.faces);
    return options;
}

connections::SilenceWatch&
make_silence_watch(const Identity& self, const Knowledge& known, connections::Closer& closer) {
    const auto& outside = self.environment;
    const auto& config = self.config;
    return self.parts.own<connections::SilenceWatch>(
        outside.io,
        connections::SilenceNeeds{outside.clocks,
                                  outside.threads,
                                  outside.network,
                                  outside.prober,
                                  outside.hook_table,
                                  closer,
                                  std::bind_front(known.everything, catalog::Scope::plain)},
        connections::SilenceRules{.node = self.node.name,
                                  .question = verdict::dns_question(config.dns, config.zone),
                                  .close_dead = config.connections.close_dead,
                                  .problem_after = time_to_drop_a_host(config),
                                  .find_corrected = std::bind_front(
                                      &connections::LocalAnswers::find_corrected, &known.answers)},
        config.connections);
}

connections::OutageWatch& make_outage_watch(const Identity& self,
                                            const Knowledge& known,
                                            registry::Registrar& registrar,
                                            connections::SilenceWatch& silence) {
    auto& outage = self.parts.own<connections::OutageWatch>(
        self.environment.io,
        connections::OutageOptions{
            self.environment.clocks,
            registrar,
            known.answers,
            std::bind_front(known.everything, catalog::Scope::home),
            std::bind_front(&extension::Parts::publish_answers, &self.parts),
            std::bind_front(&connections::SilenceWatch::set_decides_answers, &silence),
            time_to_drop_a_host(self.config)});
    registrar.on_write([&known, &outage](auto path) {
        if (known.following != nullptr) known.following->follow_own(path);
        outage.note_write(path);
    });
    return outage;
}

}  // namespace

const Outputs& build_outputs(const Identity& self, const Knowledge& known, const OwnServices& own) {
    auto& parts = self.parts;
    const auto& outside = self.environment;
    const auto& config = self.config;
    auto& reports = parts.own<sinks::SinkReports>(known.client, self.node.name);
    const sinks::SinkOptions options{
        .clock_ms = wall_clock(outside.clocks),
        .report = [&](const auto& sink, auto report) { reports.put(sink, std::move(report)); },
        .datacenter = config.datacenter};
    auto& sinks = parts.own<sinks::Sinks>(
        outside.io, outside.threads, outside.programs, config.sinks, options);
    auto& polling_sinks = parts.own<sinks::PollingSinks>(outside.io, options.report);
    auto& name_links =
        parts.own<nss::NameLinks>(outside.io,
                                  outside.clocks,
                                  outside.threads,
                                  link_options(self),
                                  std::bind_front(known.everything, catalog::Scope::plain));
    auto& closer = parts.own<connections::Closer>(
        outside.io, outside.hook_table, config.connections.may_close());
    auto& redirector = parts.own<connections::Redirector>(
        outside.io,
        self.disk,
        connections::RedirectorOptions{outside.clocks,
                                       outside.hook_table,
                                       outside.prober,
                                       closer,
                                       {config.connections, config.data_dir},
                                       verdict::dns_question(config.dns, config.zone)});
    auto& silence = make_silence_watch(self, known, closer);
    auto& outage = make_outage_watch(self, known, own.registrar, silence);
    return parts.own<Outputs>(
        reports, sinks, polling_sinks, name_links, closer, redirector, silence, outage);
}

}  // namespace agent::main
