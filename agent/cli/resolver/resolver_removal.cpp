#include "agent/cli/resolver/resolver_removal.hpp"

#include "agent/cli/resolver/container_dns.hpp"
#include "agent/cli/resolver/resolver_findings.hpp"
#include "agent/discovery/connections/host_state.hpp"

#include <stdexcept>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;

// The work of `remove` besides deleting our own files.
struct Restored {
    bool resolv_conf = false;
    bool docker = false;
    bool old_copy = false;  // of a resolv.conf that another program has replaced since
    bool domain = false;

    [[nodiscard]] bool any() const { return resolv_conf || docker || old_copy || domain; }
};

Restored find_restored(const ResolverOptions& options) {
    Restored found;
    found.resolv_conf = is_replaced(look_at_host(options));
    found.docker = fs::exists(below(options, docker_copy));
    found.old_copy = !found.resolv_conf && fs::exists(below(options, resolv_conf_copy));
    found.domain = fs::is_symlink(below(options, domain_link));
    return found;
}

void restore_resolv_conf(const Console& console,
                         const ResolverOptions& options,
                         HostChange& change) {
    const auto before = below(options, resolv_conf_copy);
    const auto now = below(options, resolv_conf_file);
    const auto host = look_at_host(options);
    if (!host.resolv_conf_before && earlier_servers(host).empty()) {
        throw std::runtime_error(now.string() + " names only the agent, and its earlier copy " +
                                 before.string() +
                                 " is missing: write the host's name servers "
                                 "into a new file, and run this again. Nothing was changed");
    }
    change.write(now, earlier_text(host));
    change.remove(before);
    console.out << "put back " << now.string() << "\n";
}

void restore_docker(const Console& console, const ResolverOptions& options, HostChange& change) {
    const auto before = below(options, docker_copy);
    const auto now = below(options, docker_file);
    const auto text = restore_docker_text(read_file(now), read_file(before));
    if (!text.value)
        throw std::runtime_error(now.string() + ": " + text.error + "; " + before.string() +
                                 " is the earlier file");
    if (text.value->empty()) {
        change.remove(now);
    } else {
        change.write(now, *text.value);
    }
    change.remove(before);
    console.out << "put back " << now.string() << "\n";
}

// A failure undoes nothing: each file that is back frees its users from the agent.
void restore(const Console& console, const ResolverOptions& options, const Restored& restored) {
    HostChange change;
    if (restored.resolv_conf) restore_resolv_conf(console, options, change);
    if (restored.docker) restore_docker(console, options, change);
    if (restored.old_copy) change.remove(below(options, resolv_conf_copy));
    if (restored.domain) {
        change.remove(below(options, domain_link));
        console.out << "removed " << below(options, domain_link).string() << "\n";
    }
}

void print_removal(const Console& console,
                   const ResolverOptions& options,
                   const RemovalPlan& plan,
                   const std::vector<fs::path>& files,
                   const Restored& restored) {
    for (const auto& command : plan.before) console.out << line_of(command) << "\n";
    for (const auto& path : files) console.out << "rm " << below(options, path).string() << "\n";
    const auto print_move = [&](const fs::path& copy, const fs::path& path) {
        console.out << "mv " << below(options, copy).string() << " "
                    << below(options, path).string() << "\n";
    };
    if (restored.resolv_conf) print_move(resolv_conf_copy, resolv_conf_file);
    if (restored.docker) print_move(docker_copy, docker_file);
    if (restored.old_copy)
        console.out << "rm " << below(options, resolv_conf_copy).string() << "\n";
    if (restored.domain) console.out << "rm " << below(options, domain_link).string() << "\n";
    for (const auto* commands : {&plan.after, &plan.told}) {
        for (const auto& command : *commands) console.out << line_of(command) << "\n";
    }
}

// The data directories whose hooks are ours. If the configuration is not valid, the kernel tells them.
std::vector<fs::path> find_hook_owners(const std::optional<config::Config>& config) {
    if (!config) return connections::list_hook_owners();
    const auto hook = connections::find_hook(config->data_dir).value;
    return hook && hook->is_pinned ? std::vector{config->data_dir} : std::vector<fs::path>();
}

// The hook goes last: an agent that has not restarted, or a privileged helper, would attach it again.
bool switch_virtual_off(const Console& console, const std::optional<config::Config>& config) {
    if (config && (config->connections.is_virtual || config->connections.close_dead))
        console.out << "note: your own configuration still switches [connections] on\n";
    bool all = true;
    for (const auto& data_dir : config ? std::vector{config->data_dir} : find_hook_owners(config)) {
        const auto removed = connections::remove_hook(data_dir);
        if (removed.failed()) fail_resolver(console, "remove", removed.why());
        all = all && !removed.failed();
    }
    return all;
}

// The agent takes its own settings again. Containers that were given its address still need it
// there, so beside an engine this is left to the user, unless the hook must go.
bool release_agent(const Console& console,
                   const ResolverOptions& options,
                   const Restored& restored,
                   bool is_virtual) {
    const bool has_engine = look_at(ContainerEngine::docker, options.root).is_there ||
                            look_at(ContainerEngine::podman, options.root).is_there;
    if (has_engine)
        console.out << "note: restart " << (restored.docker ? "Docker first, then " : "")
                    << "the containers that have started since the setup"
                    << (is_virtual ? "" : ", and then the agent") << "\n";
    if (has_engine && !is_virtual) return true;
    const auto config = read_config(console, options);
    const auto restarted =
        config ? restart_agent(options, false)
               : coord::failure("the agent still runs with the settings of 'roster resolver "
                                "setup': correct its configuration, and restart it");
    if (restarted.failed()) fail_resolver(console, "remove", restarted.why());
    return (!is_virtual || switch_virtual_off(console, config)) && !restarted.failed();
}

bool has_virtual(const Console& console, const ResolverOptions& options) {
    return is_live(options) && (is_ours(virtual_settings_file(options)) ||
                                !find_hook_owners(read_config(console, options)).empty());
}

}  // namespace

int remove_resolver_setup(const Console& console, const ResolverOptions& options) {
    const auto lock = lock_host(console, options);
    const auto files = our_files(options);
    const auto restored = find_restored(options);
    auto plan = make_removal(files, look_at_host(options).has_link);
    if (restored.docker) plan.told.push_back({"systemctl", "restart", "docker"});
    const bool is_virtual = has_virtual(console, options);
    const bool has_settings = is_live(options) && is_ours(dns_settings_file(options));
    if (files.empty() && !restored.any() && !is_virtual) {
        console.out << "nothing to remove\n";
        return exit_ok;
    }
    if (options.print_only) {
        print_removal(console, options, plan, files, restored);
        if (is_virtual) console.out << "# the agent restarts, and the hook is detached\n";
        return exit_ok;
    }
    return with_files(console, "remove", [&] {
        const HeldSignals held(console);
        restore(console, options, restored);
        const bool runs = is_live(options);
        bool all = !runs || run_all(console, "remove", plan.before);
        for (const auto& path : files) {
            fs::remove(below(options, path));
            console.out << "removed " << below(options, path).string() << "\n";
        }
        remove_empty_drop_ins(options);
        if (runs) all = run_all(console, "remove", plan.after) && all;
        tell_commands(console, plan.told);
        if (is_virtual || has_settings)
            all = release_agent(console, options, restored, is_virtual) && all;
        return static_cast<int>(all ? exit_ok : exit_failed);
    });
}

}  // namespace agent::cli
