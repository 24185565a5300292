#include "agent/cli/resolver/virtual_setup.hpp"

#include "agent/cli/api_client.hpp"
#include "agent/cli/resolver/agent_settings.hpp"
#include "agent/cli/resolver/virtual_proof.hpp"

#include <sys/stat.h>

namespace agent::cli {
namespace {

// Finds what would fail, before anything is changed.
coord::Fallible
check_host(const ResolverOptions& options, const config::Config& config, bool has_helper) {
    struct ::stat data {};
    if (!has_helper && ::stat(config.data_dir.c_str(), &data) == 0 && data.st_uid != 0)
        return coord::failure("an agent that does not run as root needs the root helper: run "
                              "'systemctl enable --now roster-host.socket'");
    return check_agent(options);
}

coord::Fallible switch_on(ResolverSetup& setup, const ResolverPlan& plan, bool has_helper) {
    const auto config = read_config(setup.console, setup.options);
    if (!config) return coord::failure("the configuration is not valid");
    if (!config->connections.is_virtual || !config->connections.close_dead)
        return coord::failure("a file after " + virtual_settings_file(setup.options).string() +
                              " sets connections.virtual or connections.close_dead to false: "
                              "delete that line");
    if (!run_all(setup.console, "setup", plan.commands))
        return coord::failure("not all commands succeeded");
    const VirtualProof proof{setup.console, *config, own_agent(setup.options), has_helper};
    if (auto attached = attach_hook(proof); attached.failed()) return attached;
    if (auto restarted = restart_agent(setup.options, true); restarted.failed()) return restarted;
    return prove_virtual(proof);
}

int take_virtual_back(ResolverSetup& setup, const ResolverPlan& plan, const std::string& why) {
    setup.change.undo();
    remove_empty_drop_ins(setup.options);
    auto undone = restart_agent(setup.options, false);
    if (!setup.config.connections.is_virtual) {
        auto removed = connections::remove_hook(setup.config.data_dir);
        if (removed.failed()) undone = std::move(removed);
    }
    for (const auto& command : plan.commands) run_to_end(command);
    const std::string as_before = setup.config.connections.is_virtual
                                      ? ". Virtual addresses stay on, as before"
                                      : ". The change was undone; other names work as before";
    return fail_resolver(
        setup.console,
        "setup",
        "--virtual: " + why +
            (undone.failed() ? ". Its files are as before, but: " + undone.why() : as_before));
}

}  // namespace

int set_up_virtual(const Console& console, const ResolverOptions& options) {
    const auto config = read_config(console, options);
    if (!config) return exit_failed;
    const bool has_helper =
        !is_live(options) ||
        (has_systemd() &&
         run_to_end({"systemctl", "is-active", "roster-host.socket"}).error.empty());
    const auto plan = plan_virtual(virtual_settings_file(options), has_helper);
    const auto cilium = is_live(options) ? connections::check_cilium(config->connections.cgroup)
                                         : coord::Fallible();
    // Whoever has switched the hook on already is only warned.
    if (cilium.failed() && !config->connections.is_virtual && !options.print_only)
        return fail_resolver(
            console, "setup", "--virtual: " + cilium.why() + ". Virtual addresses stay off");
    if (cilium.failed()) console.out << "warning: " << cilium.why() << "\n";
    if (options.print_only) {
        print_plan(console, plan);
        console.out << "# the agent restarts\n";
        return exit_ok;
    }
    if (const auto checked =
            is_live(options) ? check_host(options, *config, has_helper) : coord::Fallible();
        checked.failed())
        return fail_resolver(console, "setup", "--virtual: " + checked.why());
    const HostFacts host;
    ResolverSetup setup{console, options, *config, host};
    return with_files(console, "setup", [&]() -> int {
        const HeldSignals held(console);
        try {
            write_files(setup, plan);
        } catch (...) {
            setup.change.undo();
            throw;
        }
        if (!is_live(options)) return exit_ok;
        coord::Fallible on;
        try {
            on = switch_on(setup, plan, has_helper);
        } catch (const std::exception& error) {
            on = coord::failure(error.what());
        }
        if (on.failed()) return take_virtual_back(setup, plan, on.why());
        console.out << "Programs on this host reach services at NAME.virtual." << config->domain
                    << ", and their connections to dead instances are closed.\n";
        if (const auto unusable = find_unusable_names(own_agent(options)); !unusable.empty())
            console.out << "warning: " << unusable << "\n";
        return exit_ok;
    });
}

Finding judge_virtual(const config::ConnectionsConfig& config,
                      const Parsed<connections::HookState>& hook) {
    const std::string closing = config.close_dead ? "; dead connections are closed" : "";
    if (hook.value && hook.value->is_attached) {
        const auto& cgroup = hook.value->cgroup;
        return {"virtual",
                "on: " + hook.value->range + " for " + (cgroup == "/" ? "all programs" : cgroup) +
                    closing,
                config.is_virtual ? connections::check_cilium(cgroup).why()
                                  : "the configuration says off: restart the agent"};
    }
    if (!config.is_virtual) return {"virtual", "off" + closing, {}};
    if (!hook.value) return {"virtual", "on in the configuration; only root sees the hook", {}};
    return {"virtual",
            "on in the configuration, but the hook is not attached",
            "run 'roster resolver setup --virtual'"};
}

}  // namespace agent::cli
