#include "agent/base/model/tag_check.hpp"
#include "agent/discovery/checks/alias_check.hpp"
#include "agent/main/groups.hpp"
#include "agent/main/options.hpp"

#include <memory>
#include <set>
#include <string>
#include <utility>

namespace agent::main {
namespace {

checks::CheckRunnerOptions runner_options(const Identity& self,
                                          const Knowledge& known,
                                          registry::Registrar& registrar,
                                          checks::Quarantine& quarantine,
                                          const checks::CheckTls& tls) {
    auto options = check_runner_options(self.config);
    options.quarantine = &quarantine;
    options.tls = &tls;
    options.ttl_left = [&](const auto& id) { return registrar.ttl_left(id); };
    options.make_other_probe = [&](const auto& check) -> std::unique_ptr<checks::Probe> {
        if (check.kind == CheckKind::docker) return self.hooks.make_container_probe(check);
        return std::make_unique<checks::AliasCheck>(
            registrar, known.catalog, known.following, check);
    };
    return options;
}

checks::CheckReports check_reports(boost::asio::io_context& io, registry::Registrar& registrar) {
    return {.status = [&](const auto& id,
                          auto status) { registrar.set_check_status(id, std::move(status)); },
            .deregister =
                [&](const auto& id) {
                    coord::spawn(io, "deregister", [&registrar, id]() -> coord::Task<void> {
                        registrar.report_failure(
                            id, "it was deregistered because a check stayed critical");
                        co_await registrar.deregister_service(id);
                    });
                }};
}

// Connects earlier parts with the later ones that they call.
void connect_back(const Identity& self, const Knowledge& known, const OwnServices& own) {
    own.registrar.on_checks_changed([&](const auto& ids) {
        for (const auto& id : ids) {
            const auto check = own.registrar.checks().get(id);
            check ? own.runner.put(*check) : own.runner.remove(id);
        }
        own.declared.update_checks(ids);
        own.roles.update_checks(ids);
    });
    own.registrar.set_is_new_service([&](auto name) {
        return self.follows_all() && known.catalog.synced() && !known.catalog.find_service(name);
    });
    own.registrar.on_ttl_reported([&](const auto& id) {
        own.runner.reported(id, found_status(own.registrar.checks().at(id)));
    });
    if (known.following == nullptr) return;
    const auto list_names = [&] {
        std::set<std::string> names;
        for (const auto& [id, service] : own.registrar.services())
            names.insert(service.definition.name);
        return names;
    };
    known.following->keep(list_names,
                          [&](const auto& service) { return known.addresses.was_asked(service); });
}

}  // namespace

const OwnServices& build_own_services(const Identity& self, const Knowledge& known) {
    auto& parts = self.parts;
    const auto& outside = self.environment;
    const auto& config = self.config;
    auto& io = outside.io;
    auto of_registrar =
        registrar_options(config, outside.clocks, self.node, self.address.moved_from());
    of_registrar.deadlines = &known.deadlines;
    if (known.restored)
        of_registrar.saved_at = coord::Zxid{static_cast<std::int64_t>(known.restored->index)};
    auto& registrar =
        parts.own<registry::Registrar>(io, outside.threads, known.client, std::move(of_registrar));
    auto& quarantine = parts.own<checks::Quarantine>(config.data_dir / "crashes");
    auto& check_tls = parts.own<checks::CheckTls>(io, self.disk, config.checks);
    auto& runner = parts.own<checks::CheckRunner>(
        io,
        outside.programs,
        runner_options(self, known, registrar, quarantine, check_tls),
        check_reports(io, registrar));
    auto& roles = parts.own<checks::RoleWatch>(registrar, runner, known.catalog);
    auto& reach =
        parts.own<checks::ReachWatch>(io,
                                      registrar,
                                      runner,
                                      checks::ReachWatchOptions{outside.clocks,
                                                                outside.network,
                                                                outside.prober,
                                                                [&] { return self.address.lost(); },
                                                                config.checks.watch_listeners});
    const auto take_unit_status = [&](const auto& check, const auto& status) {
        runner.reported(check, status);
        self.hooks.on_unit_changed();
    };
    const auto scripts = config.checks.enable_local_script_checks ? config::Scripts::allowed
                                                                  : config::Scripts::refused;
    auto& declared = parts.own<sources::DeclaredServices>(
        io,
        outside.systemd,
        outside.network,
        registrar,
        sources::DeclaredServicesOptions{
            config.services_dir, scripts, take_unit_status, [&](const auto& id, auto since) {
                reach.unit_started(id, since);
            }});
    declared.configure({config.services, config.node_checks, config.repairs},
                       config.repair_commands);
    const auto& own =
        parts.own<OwnServices>(registrar, quarantine, check_tls, runner, roles, reach, declared);
    connect_back(self, known, own);
    return own;
}

}  // namespace agent::main
