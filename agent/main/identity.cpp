#include "agent/main/groups.hpp"
#include "agent/main/options.hpp"
#include "coord/base/encoding.hpp"

#include <fmt/format.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace agent::main {

const Identity& build_identity(extension::Parts& parts,
                               const host::Environment& environment,
                               Process process,
                               config::Config given) {
    auto& io = environment.io;
    auto& config = parts.own<config::Config>(std::move(given));
    auto& data = parts.own<host::DataDir>(config.data_dir);
    // It completes the configuration.
    auto& membership = parts.own<authority::HostMembership>(
        io, environment.network, config, membership_options(environment.clocks, !process.is_dev));
    auto& address =
        parts.own<authority::AddressWatch>(io, membership.address_options(config.address));
    auto& node = parts.own<NodeRecord>(
        node_record(config, config.node_id.empty() ? data.node_id() : config.node_id));
    auto& disk = *parts.own<std::unique_ptr<coord::Executor>>(environment.threads.make_executor(1));
    auto& hooks = parts.own<extension::Hooks>();
    auto& core = parts.own<Core>(io, config, membership, process.embed_core, environment.clocks);
    auto& status = parts.own<host::AgentStatus>(
        io,
        host::AgentStatusOptions{.node = node.name,
                                 .core = core.ensemble(),
                                 .is_alone = core.is_alone(),
                                 .core_waits_for = [&core] { return core.waits_for(); },
                                 .turn_core = [&core](auto then) { core.turn(std::move(then)); }});
    return parts.own<Identity>(environment,
                               std::move(process),
                               parts,
                               hooks,
                               config,
                               data,
                               membership,
                               address,
                               node,
                               disk,
                               core,
                               status);
}

void await_core(const Identity& self) {
    self.core.wait();
    self.node.follows_asked = !self.follows_all();
    self.node.is_sidecar = self.config.cluster.sidecar && !self.core.is_embedded();
    self.node.is_disposable = self.membership.is_disposable();
    if (!self.core.is_embedded()) return;
    self.node.raft_id = fmt::format("{:016x}", self.core.member());
    const auto& peers = self.config.coord.peer_address;
    self.node.raft_address = peers.empty() ? self.core.address() : peers;
}

std::string_view Identity::find_need_for_all() const {
    if (core.is_embedded()) return "this host runs a server of the core";
    // Secondaries copy the whole zone, and an update may depend on any name in it.
    if (config.dns.enabled && !(config.dns.transfers.empty() && config.dns.updates.empty()))
        return "dns.transfer or dns.update is set";
    if (config.checks.external) return "checks.external is set";
    return config.need_for_all;
}

bool Identity::follows_all() const {
    return config.catalog.follow == config::Follow::all || !find_need_for_all().empty();
}

// In a cluster of ours, only agents of servers may write what the master tells. On an existing
// ensemble, all that know everything are equal.
bool Identity::stands_for_master() const {
    if (membership.is_waiting()) return false;
    return core.is_embedded() || (membership.cluster().empty() && follows_all());
}

// A server has all values in its core anyway.
std::optional<std::size_t> Identity::find_key_bytes_max() const {
    if (core.is_embedded()) return std::nullopt;
    return follows_all() ? config.catalog.key_bytes_max : config.catalog.key_bytes_max.value_or(0);
}

net::Servers Identity::servers() const {
    net::Servers servers{.urls = config.catalog.servers};
    if (!membership.cluster().empty() && config.coord.connect_tls.enabled) {
        servers.certificate = config.coord.connect_tls.files;
        servers.joined = split_servers(config.coord.connect);
    }
    return servers;
}

// After a rename, the old session would keep the registrations under the old name.
std::string Identity::session_owner() const {
    return coord::percent_encode(node.name) + "@" + core.ensemble();
}

}  // namespace agent::main
