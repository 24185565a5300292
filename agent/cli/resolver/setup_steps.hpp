#pragma once
// The steps of `roster resolver`: writing files, running commands, and undoing both.
//
// Fed by:  resolver_setup, container_setup and resolver_removal.
// Thread:  main's.
// Fails:   a file error throws std::runtime_error. with_files() prints it, with what to do.

#include "agent/base/bpf/kernel.hpp"
#include "agent/base/config/config.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/console.hpp"
#include "agent/cli/resolver/host_change.hpp"
#include "agent/cli/resolver/host_resolver.hpp"
#include "agent/cli/resolver/resolver_plan.hpp"
#include "agent/cli/resolver/resolver_proof.hpp"
#include "coord/base/fallible.hpp"

#include <csignal>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace agent::cli {

struct ResolverOptions {
    std::optional<std::filesystem::path> config;
    std::optional<std::string> domain;
    std::optional<std::string> dns_addr;
    std::string resolver;              // or container engine; empty: detect it
    std::filesystem::path root = "/";  // of the host, or of an image of one
    std::string http_addr;
    bool is_virtual = false;
    bool print_only = false;
    bool write = false;
    bool json = false;
};

// Returns a path of the host below --root.
std::filesystem::path below(const ResolverOptions& options, const std::filesystem::path& path);
bool is_live(const ResolverOptions& options);  // this host, not an image
bool has_systemd();                            // it runs this host

// Reads the agent's configuration, or prints its errors.
std::optional<config::Config> read_config(const Console& console, const ResolverOptions& options);
// Looks at the host below --root, and at the agent's files. The configuration need not be valid.
HostFacts look_at_host(const ResolverOptions& options);
std::filesystem::path config_file(const ResolverOptions& options);
// The file in roster.d that switches [connections] on.
std::filesystem::path virtual_settings_file(const ResolverOptions& options);
// The file in roster.d with the settings of [dns] that setup needs. Its name sorts after
// resolver.toml, where users of earlier releases have put them.
std::filesystem::path dns_settings_file(const ResolverOptions& options);
// Removes the folder of helper_drop_in if it is empty.
void remove_empty_drop_ins(const ResolverOptions& options);
bool is_ours(const std::filesystem::path& path);  // setup has written it
// The files that setup has written, except for resolv.conf and daemon.json.
std::vector<std::filesystem::path> our_files(const ResolverOptions& options);

// Waits until no other setup or remove changes this host. Others wait while the result lives.
[[nodiscard]] bpf::Handle lock_host(const Console& console, const ResolverOptions& options);

int fail_resolver(const Console& console, const char* verb, const std::string& message);
int with_files(const Console& console, const char* verb, const std::function<int()>& work);

void print_plan(const Console& console, const ResolverPlan& plan);
// Runs all commands, even if one fails.
bool run_all(const Console& console, const char* verb, const std::vector<Command>& commands);
// Prints the commands that the user must run, for an image or for another program's service.
void tell_commands(const Console& console, const std::vector<Command>& commands);

// Blocks Ctrl-C and hangups from a change until it is proven or undone. Flushes the output first,
// because a pending signal then ends the process.
class HeldSignals {
public:
    explicit HeldSignals(const Console& console) : console_(console) {
        ::sigset_t held{};
        sigemptyset(&held);
        for (const int signal : {SIGINT, SIGTERM, SIGHUP}) sigaddset(&held, signal);
        ::pthread_sigmask(SIG_BLOCK, &held, &before_);
    }
    ~HeldSignals() {
        console_.out.flush();
        ::pthread_sigmask(SIG_SETMASK, &before_, nullptr);
    }
    HeldSignals(const HeldSignals&) = delete;
    HeldSignals& operator=(const HeldSignals&) = delete;

private:
    const Console& console_;
    ::sigset_t before_{};
};

struct ResolverSetup {
    const Console& console;
    const ResolverOptions& options;
    const config::Config& config;
    const HostFacts& host;
    HostChange change = {};
    bool has_restarted_agent = false;
};

std::string node_name(const config::Config& config);  // "host1.node.roster.internal"
AgentProof proof_of(const ResolverSetup& setup, net::HostPort server);

void write_file(ResolverSetup& setup, const std::filesystem::path& path, const std::string& text);
void write_files(ResolverSetup& setup, const ResolverPlan& plan);
void write_domain_link(ResolverSetup& setup);
// The agent at --http-addr. If none is there, the one at an address of the configuration.
ApiClient own_agent(const ResolverOptions& options);

// Makes a running agent start again if its configuration has changed, and waits until it is back.
// Without `must_run`, it is no failure that no agent runs.
coord::Fallible restart_agent(const ResolverOptions& options, bool must_run);

// Puts the files back, and restarts the agent if it has taken new settings.
void undo_setup(ResolverSetup& setup);
// Undoes this setup and its commands, and prints why.
int put_back(ResolverSetup& setup, const ResolverPlan& plan, bool has_run, const std::string& why);

}  // namespace agent::cli
