#include "agent/main/options.hpp"

#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/cli/version.hpp"
#include "agent/discovery/catalog/catalog_tree.hpp"
#include "agent/discovery/catalog/ttl.hpp"
#include "coord/base/log.hpp"
#include "coord/raft/metadata_store.hpp"
#include "dns/names/grammar.hpp"

#include <boost/asio/ip/host_name.hpp>

#include <algorithm>
#include <random>
#include <sstream>

namespace agent::main {
namespace {

std::optional<coord::PeerLinksOptions> peer_options(const config::CoordConfig& config) {
    if (config.peer_listen.empty()) return {};
    coord::PeerLinksOptions options;
    options.listen = config.peer_listen;
    options.address = config.peer_address;
    options.tls = config.peer_tls;
    return options;
}

// Returns the IP addresses of these listeners, those on loopback last.
std::vector<std::string> list_addresses(const std::vector<std::string>& listeners) {
    std::vector<std::string> found;
    for (const auto& listen : listeners) {
        const auto endpoint = net::parse_host_port(listen);
        if (endpoint && net::is_ip_address(endpoint->host)) found.push_back(endpoint->host);
    }
    std::ranges::stable_sort(found, {}, net::is_loopback_host);
    return found;
}

std::vector<std::string> list_api_addresses(const config::HttpConfig& http) {
    const auto plain = list_addresses(http.listen);
    return plain.empty() ? list_addresses(http.tls_listen) : plain;
}

// Returns the address of the API; empty if it listens on the host's own.
std::string find_other_api_address(const config::Config& config) {
    const auto all = list_api_addresses(config.http);
    const auto is_own = [&](const std::string& host) {
        return host == config.address || host == "0.0.0.0" || host == "::";
    };
    return all.empty() || std::ranges::any_of(all, is_own) ? "" : all.front();
}

}  // namespace

std::function<std::int64_t()> wall_clock(const host::Clocks& clocks) {
    return [&clocks] { return clocks.wall_ms(); };
}

void warn_of_clock(std::chrono::milliseconds ahead) {
    const auto seconds = std::chrono::round<std::chrono::seconds>(ahead).count();
    if (seconds == 0) return coord::logger("agent").info("this host's clock is right again");
    coord::logger("agent").warn(
        "this host's clock differs from the cluster's: correct whichever is wrong ahead_s={}",
        seconds);
}

authority::HostMembership::Options membership_options(const host::Clocks& clocks, bool is_lasting) {
    const auto member_id = [](const std::filesystem::path& core) {
        std::filesystem::create_directories(core / "raft");
        return coord::number(coord::MetadataStore(core / "raft" / "meta").id());
    };
    return {wall_clock(clocks), member_id, is_lasting};
}

NodeRecord node_record(const config::Config& config, const std::string& id) {
    NodeRecord node;
    node.name = config.node;
    node.id = id;
    node.address = config.address;
    node.datacenter = config.datacenter;
    node.zone = config.zone;
    node.meta = config.meta;
    node.version = roster_version;
    node.is_checker = config.checks.external;
    if (!config.wan_address.empty()) node.tagged_addresses.emplace("wan", config.wan_address);
    if (auto api = find_other_api_address(config); !api.empty() && config.coord.connect.empty())
        node.tagged_addresses.emplace(catalog::api_address_tag, std::move(api));
    if (config.connections.is_virtual) node.virtual_range = net::format(config.connections.range);
    return node;
}

std::string find_own_api(const config::Config& config) {
    if (!config.dns.transfers.empty()) return {};
    auto listeners = config.dns.listen;
    for (const auto* more : {&config.dns.one_listen, &config.dns.tls_listen})
        listeners.insert(listeners.end(), more->begin(), more->end());
    const auto of_dns = list_addresses(listeners);
    for (auto api : list_api_addresses(config.http)) {
        if (api == "0.0.0.0" || api == "::") api = api == "::" ? "::1" : "127.0.0.1";
        const auto reaches_it = [&](const std::string& asked_at) {
            return net::is_loopback_host(asked_at) || asked_at == api;
        };
        // At the host's address, other hosts ask too, and they may want the servers.
        const bool is_for_all = api == config.address && !net::is_loopback_host(api);
        if (!is_for_all && std::ranges::all_of(of_dns, reaches_it)) return api;
    }
    return {};
}

coord::ServerOptions core_options(const config::Config& config) {
    const auto& coord = config.coord;
    coord::ServerOptions options;
    options.listen = coord.listen;
    options.tls_listen = coord.tls.listen;
    options.tls = coord.tls.files;
    options.peers = peer_options(coord);
    options.servers = coord.servers;
    options.healing = {config.cluster.voters, config.cluster.replace_after};
    options.data_dir = config.data_dir / "coord";
    static_cast<coord::ServerLimits&>(options) = coord.limits;
    // The core must grant the session timeout that this agent asks for.
    options.session_timeout_min = std::min(options.session_timeout_min, coord.session_timeout);
    options.session_timeout_max = std::max(options.session_timeout_max, coord.session_timeout);
    options.four_letter_words = coord.four_letter_words;
    options.super_digest = coord.super_digest;
    options.super_subject = coord.super_subject;
    options.enforce_quota = coord.enforce_quota;
    options.read_only_mode = coord.read_only_mode;
    return options;
}

std::optional<coord::BackupOptions> backup_options(const config::Config& config) {
    auto backup = config.coord.backup;
    if (backup) backup->folder = config.data_dir / backup->folder;
    return backup;
}

coord::ClientOptions client_options(const config::Config& config) {
    const auto& coord = config.coord;
    coord::ClientOptions options;
    options.connect = coord.connect;
    options.session_timeout = coord.session_timeout;
    if (!coord.connect.empty()) options.request_bytes_max = coord.jute_maxbuffer;
    if (!coord.connect.empty() && coord.connect_tls.enabled) {
        options.tls = coord::ClientTls{coord.connect_tls.files, coord.connect_tls.server_name};
    }
    return options;
}

registry::RegistrarOptions registrar_options(const config::Config& config,
                                             const host::Clocks& clocks,
                                             const NodeRecord& node,
                                             std::string moved_from) {
    registry::RegistrarOptions options;
    options.node = node;
    options.moved_from = std::move(moved_from);
    options.data_dir = config.data_dir;
    options.patience = config.coord.write_patience;
    options.clock_ms = wall_clock(clocks);
    options.boot_clock = [&clocks, id = host::boot_stamp(clocks).boot_id] {
        return host::BootStamp{id, host::boot_time(clocks)};
    };
    if (config.checks.share_outputs) options.outputs = registry::Outputs::whole;
    return options;
}

checks::CheckRunnerOptions check_runner_options(const config::Config& config) {
    checks::CheckRunnerOptions options;
    options.run_scripts_of_api = config.checks.enable_script_checks;
    options.run_scripts_of_config = config.checks.enable_local_script_checks;
    options.sandbox = host::find_sandbox();
    return options;
}

dns::ServerOptions dns_options(const config::Config& config, const host::Clocks& clocks) {
    dns::ServerOptions options;
    options.config = config.dns;
    options.domain = config.domain;
    options.datacenter = config.datacenter;
    options.zone = config.zone;
    options.node = config.node;
    options.address = config.address;
    options.version = roster_version;
    options.unix_seconds = [&clocks] {
        return static_cast<std::uint32_t>(clocks.wall_ms() / 1000);
    };
    return options;
}

nss::NameLinkOptions name_link_options(const config::Config& config) {
    nss::NameLinkOptions options;
    options.rules.question = verdict::dns_question(config.dns, config.zone);
    options.rules.domain = config.domain;
    options.rules.seed = std::random_device()();
    options.wanted = config.dns.enabled ? config.dns.name_links : false;
    return options;
}

std::shared_ptr<const rights::Permissions> permissions(const config::Config& config) {
    return std::make_shared<const rights::Permissions>(
        config.access_control.value(), config.grants, ::geteuid(), config.rate_limits);
}

http::ServerOptions http_options(const config::Config& config, const NodeRecord& node) {
    http::ServerOptions options;
    options.config = config.http;
    options.permissions = permissions(config);
    constexpr std::size_t services_max = 1000;
    auto& services_reported = options.config.service_metrics_max;
    if (!services_reported && config.coord.connect.empty()) services_reported = services_max;
    options.node = node.name;
    options.host = boost::asio::ip::host_name();
    options.node_id = node.id;
    options.address = node.address;
    options.datacenter = node.datacenter;
    options.domain = config.domain;
    options.version = roster_version;
    options.commit = roster_commit;
    options.script_checks_over_http = config.checks.enable_script_checks;
    options.follows_containers = config.follows_containers;
    options.sandbox = host::find_sandbox();
    options.dns_question = verdict::dns_question(config.dns, config.zone);
    options.has_dns_name = [](auto service) {
        return dns::Grammar::service_key(service).has_value();
    };
    if (config.dns.enabled)
        options.longest_ttl = [dns = config.dns](const auto& service) {
            return catalog::longest_ttl(dns, service);
        };
    return options;
}

std::vector<std::string> split_servers(const std::string& connect) {
    std::vector<std::string> servers;
    std::istringstream in(connect);
    for (std::string server; std::getline(in, server, ',');) servers.push_back(server);
    return servers;
}

}  // namespace agent::main
