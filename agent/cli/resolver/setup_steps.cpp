#include "agent/cli/resolver/setup_steps.hpp"

#include "agent/base/config/agent_arguments.hpp"
#include "agent/cli/resolver/resolv_conf.hpp"
#include "agent/cli/resolver/resolver_findings.hpp"

#include <algorithm>
#include <fcntl.h>
#include <stdexcept>
#include <sys/file.h>
#include <system_error>
#include <utility>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t search_domains_max = 3;

// The folder roster.d as the host sees it, also if --config names a file in the image.
fs::path settings_folder(const ResolverOptions& options) {
    const auto folder = config_file(options).lexically_normal().parent_path() / "roster.d";
    const auto inside = folder.lexically_relative(fs::absolute(options.root).lexically_normal());
    return inside.empty() || *inside.begin() == ".." ? folder : "/" / inside;
}

// Keeps the original resolv.conf beside the new one.
void keep_resolv_conf(ResolverSetup& setup) {
    const auto copy = below(setup.options, resolv_conf_copy);
    const auto host = look_at_host(setup.options);
    if (!is_replaced(host) || host.resolv_conf_before) setup.change.write(copy, earlier_text(host));
}

auto configure_with(const ResolverOptions& options) {
    config::AgentArguments arguments;
    arguments.config = options.config;
    arguments.domain = options.domain;
    if (options.dns_addr) arguments.dns_listen = {*options.dns_addr};
    return config::configure(arguments);
}

}  // namespace

fs::path below(const ResolverOptions& options, const fs::path& path) {
    return options.root / path.relative_path();
}

std::optional<config::Config> read_config(const Console& console, const ResolverOptions& options) {
    const auto configured = configure_with(options);
    if (const auto* config = std::get_if<config::Config>(&configured)) return *config;
    for (const auto& error : std::get<std::vector<config::ConfigError>>(configured)) {
        console.err << printable(config::format(error)) << "\n";
    }
    return std::nullopt;
}

HostFacts look_at_host(const ResolverOptions& options) {
    auto host = look_at_host(options.root);
    host.agent_settings = read_file(below(options, dns_settings_file(options)));
    const auto configured = configure_with(options);
    const auto* config = std::get_if<config::Config>(&configured);
    if (const auto agent = config != nullptr ? agent_dns(*config).value : std::nullopt) {
        if (!agent->on_port_53.empty()) host.agent_addresses.push_back(agent->on_port_53);
    }
    return host;
}

fs::path config_file(const ResolverOptions& options) {
    return fs::absolute(options.config.value_or(config::default_config));
}

fs::path virtual_settings_file(const ResolverOptions& options) {
    return settings_folder(options) / "resolver-virtual.toml";
}

fs::path dns_settings_file(const ResolverOptions& options) {
    return settings_folder(options) / "resolver_dns.toml";
}

void remove_empty_drop_ins(const ResolverOptions& options) {
    std::error_code is_not_empty;
    fs::remove(below(options, helper_drop_in.parent_path()), is_not_empty);
}

std::vector<fs::path> our_files(const ResolverOptions& options) {
    auto found = planned_files();
    found.push_back(virtual_settings_file(options));
    found.push_back(dns_settings_file(options));
    std::erase_if(found, [&](const fs::path& path) { return !is_ours(below(options, path)); });
    return found;
}

int fail_resolver(const Console& console, const char* verb, const std::string& message) {
    console.err << "roster resolver " << verb << ": " << message << "\n";
    return exit_failed;
}

bool is_live(const ResolverOptions& options) { return options.root == "/"; }

// Only root can open the file, so no user can hold up the command. Others change nothing anyway.
bpf::Handle lock_host(const Console& console, const ResolverOptions& options) {
    if (!is_live(options) || options.print_only) return bpf::Handle();
    bpf::Handle lock(::open("/run/resolver-of-roster.lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    if (lock.is_open() && ::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
        console.err << "waiting for another 'roster resolver' to end" << std::endl;
        ::flock(lock.get(), LOCK_EX);
    }
    return lock;
}

// sd_booted(3)
bool has_systemd() { return fs::is_directory("/run/systemd/system"); }

bool is_ours(const fs::path& path) { return read_file(path).find(file_mark) != std::string::npos; }

void print_plan(const Console& console, const ResolverPlan& plan) {
    for (const auto& [path, text] : plan.files) {
        console.out << "--- " << path.string() << "\n" << text;
    }
    if (!plan.commands.empty()) console.out << "--- then\n";
    for (const auto& command : plan.commands) console.out << line_of(command) << "\n";
    for (const auto& note : plan.notes) console.out << "# " << note << "\n";
}

bool run_all(const Console& console, const char* verb, const std::vector<Command>& commands) {
    bool all = true;
    for (const auto& command : commands) {
        const auto error = run_to_end(command).error;
        if (error.empty()) {
            console.out << "ran " << line_of(command) << "\n";
        } else {
            fail_resolver(console, verb, error);
            all = false;
        }
    }
    return all;
}

void tell_commands(const Console& console, const std::vector<Command>& commands) {
    for (const auto& command : commands) console.out << "now run: " << line_of(command) << "\n";
}

int with_files(const Console& console, const char* verb, const std::function<int()>& work) {
    try {
        return work();
    } catch (const std::system_error& error) {
        const auto code = error.code();
        const char* advice = "";
        if (code == std::errc::permission_denied || code == std::errc::operation_not_permitted) {
            advice = ": run it as root, or with --print";
        } else if (code == std::errc::read_only_file_system) {
            advice =
                ": run this with --root DIR where this system's image is built, or add the files "
                "that --print shows there";
        }
        return fail_resolver(console, verb, error.what() + std::string(advice));
    } catch (const std::exception& error) {
        return fail_resolver(console, verb, error.what());
    }
}

std::string node_name(const config::Config& config) {
    return config.node + ".node." + config.domain;
}

AgentProof proof_of(const ResolverSetup& setup, net::HostPort server) {
    AgentProof proof{std::move(server), node_name(setup.config), {}};
    for (const auto& domain : search_domains(parse_resolv_conf(setup.host.resolv_conf))) {
        if (domain != setup.config.domain && proof.search.size() < search_domains_max)
            proof.search.push_back(domain);
    }
    auto servers = earlier_servers(setup.host);
    if (servers.empty()) servers = {"127.0.0.1"};  // glibc's default
    for (const auto& address : servers) {
        if (address != proof.server.host && proof.present.size() < nameservers_asked_max)
            proof.present.push_back({address, 53});
    }
    return proof;
}

void write_file(ResolverSetup& setup, const fs::path& path, const std::string& text) {
    const auto target = below(setup.options, path);
    const bool is_new = setup.change.write(target, text);
    setup.console.out << (is_new ? "written " : "unchanged ") << target.string() << "\n";
}

// libnss-roster answers for the default domain where there is no link.
void write_domain_link(ResolverSetup& setup) {
    const auto path = below(setup.options, domain_link);
    const auto& domain = setup.config.domain;
    if (domain == config::Config().domain) {
        if (setup.change.remove(path)) setup.console.out << "removed " << path.string() << "\n";
    } else if (setup.change.link(path, domain)) {
        setup.console.out << "written " << path.string() << " -> " << domain << "\n";
    }
}

void write_files(ResolverSetup& setup, const ResolverPlan& plan) {
    for (const auto& [path, text] : plan.files) {
        const auto target = below(setup.options, path);
        if (path == resolv_conf_file) {
            keep_resolv_conf(setup);
        } else if (fs::exists(target) && !is_ours(target)) {
            throw std::runtime_error(target.string() +
                                     " exists and was not written by roster: move it away");
        }
        write_file(setup, path, text);
    }
}

ApiClient own_agent(const ResolverOptions& options) {
    std::vector<std::string> addresses{options.http_addr};
    config::AgentArguments arguments;
    arguments.config = options.config;
    const auto configured = config::configure(arguments);
    const auto* config = std::get_if<config::Config>(&configured);
    if (config != nullptr && config->http.listen != config::Config().http.listen) {
        for (const auto& listen : config->http.listen) {
            if (!listen.ends_with(":0"))
                addresses.push_back(listen.starts_with("unix:") ? listen : "http://" + listen);
        }
    }
    if (addresses.size() == 1) return ApiClient(options.http_addr);
    const auto found = std::ranges::find_if(addresses, [](const std::string& address) {
        const auto self = ApiClient(address).get("/v1/agent/self");
        const auto* failure = std::get_if<ApiFailure>(&self);
        return failure == nullptr || failure->code != exit_unreachable;
    });
    return ApiClient(found == addresses.end() ? options.http_addr : *found);
}

coord::Fallible restart_agent(const ResolverOptions& options, bool must_run) {
    constexpr int restarts = 202;
    bool has_begun = false;
    ApiResult result;
    const auto agent = own_agent(options);
    const bool is_over = repeat_until(std::chrono::seconds(60), [&] {
        result = agent.put("/v1/agent/reload?restart", {});
        if (const auto* failure = std::get_if<ApiFailure>(&result))
            return !has_begun || failure->status == 500;
        has_begun = true;
        return std::get<net::HttpReply>(result).status != restarts;
    });
    const auto* failure = std::get_if<ApiFailure>(&result);
    if (failure == nullptr)
        return is_over ? coord::Fallible() : coord::failure("the agent does not restart");
    if (failure->code == exit_unreachable && !has_begun && !must_run) return {};
    return coord::failure(failure->message);
}

void undo_setup(ResolverSetup& setup) {
    setup.change.undo();
    if (!std::exchange(setup.has_restarted_agent, false)) return;
    if (const auto restarted = restart_agent(setup.options, false); restarted.failed())
        fail_resolver(setup.console, "setup", "restart the agent: " + restarted.why());
}

int put_back(ResolverSetup& setup, const ResolverPlan& plan, bool has_run, const std::string& why) {
    std::vector<fs::path> files;
    std::vector<fs::path> new_files;  // The link and the units of an earlier setup stay.
    for (const auto& file : plan.files) {
        files.push_back(file.path);
        if (setup.change.is_new(file.path)) new_files.push_back(file.path);
    }
    auto removal = make_removal(files);
    removal.before = make_removal(new_files, !setup.host.has_link).before;
    if (setup.host.has_link_unit && !removal.before.empty())
        removal.after.push_back({"systemctl", "try-restart", link_unit_file.filename()});
    const auto run_quietly = [&](const std::vector<Command>& commands) {
        for (const auto& command : commands) {
            if (has_run) run_to_end(command);
        }
    };
    run_quietly(removal.before);
    undo_setup(setup);
    run_quietly(removal.after);
    run_quietly(removal.told);
    return fail_resolver(setup.console, "setup", why + ". The setup was undone");
}

}  // namespace agent::cli
