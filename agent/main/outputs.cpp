#include "agent/discovery/catalog/selection.hpp"
#include "agent/main/groups.hpp"
#include "agent/main/options.hpp"

#include <functional>
#include <utility>

namespace agent::main {
namespace {

nss::NameLinkOptions link_options(const Identity& self) {
    auto options = name_link_options(self.config);
    if (self.process.is_dev && !options.wanted) options.wanted = false;
    if (self.config.dns.enabled && self.config.connections.is_virtual)
        options.find_virtual = std::bind_front(&Faces::find_virtual, &self.process.faces);
    return options;
}

}  // namespace

const Outputs& build_outputs(const Identity& self, const Knowledge& known) {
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
    auto& redirector = parts.own<connections::Redirector>(
        outside.io,
        self.disk,
        connections::RedirectorOptions{outside.clocks,
                                       outside.hook_table,
                                       {config.connections, config.data_dir},
                                       catalog::dns_question(config.dns, config.zone)});
    return parts.own<Outputs>(reports, sinks, polling_sinks, name_links, redirector);
}

}  // namespace agent::main
