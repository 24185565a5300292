#include "agent/cluster/authority/founding.hpp"

#include "agent/base/net/endpoint.hpp"
#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/certificate_keeper.hpp"
#include "agent/cluster/authority/own_address.hpp"

#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <sstream>
#include <string_view>
#include <utility>
#include <variant>

namespace agent::authority {
namespace {

constexpr const char* bad_name = "a host's name must have 1 to 64 printable ASCII characters "
                                 "without spaces: set \"node\" in roster.toml";

}  // namespace

// The servers' addresses, from lines such as "server.1=10.0.0.1:2888:2888:participant".
std::vector<std::string> parse_servers(const std::string& lines, std::string_view role) {
    std::vector<std::string> servers;
    std::istringstream in(lines);
    for (std::string line; std::getline(in, line);) {
        const auto from = line.find('=');
        if (!line.starts_with("server.") || from == std::string::npos) continue;
        if (!line.ends_with(role)) continue;
        auto to = line.rfind(':');  // the role
        if (to != std::string::npos) to = line.rfind(':', to - 1);
        if (to == std::string::npos || to <= from) continue;
        const auto place =
            net::parse_host_port(std::string_view(line).substr(from + 1, to - from - 1));
        if (place && net::is_host(place->host)) servers.push_back(place->host);
    }
    return servers;
}

Founding::Founding(const ThisHost& host, std::string peers)
    : host_(host), peers_(std::move(peers)) {}

ClusterAnswer Founding::found(const std::string& address) const {
    const auto own = address.empty() ? find_default_address(host_.network) : address;
    if (own.empty())
        return refuse("this host has no default route: set its address with --address");
    if (auto why = find_port_fault(host_.network, own); !why.empty()) return refuse(std::move(why));
    if (!is_certifiable(host_.node)) return refuse(bad_name);
    // Each start makes a new certificate, with the id that the core has then.
    const auto member = host_.has_core ? host_.member() : 0;
    auto fresh = found_cluster(make_authority(host_.clock_ms()),
                               {host_.node, HostRole::server, member, {own}},
                               host_.clock_ms());
    fresh.begins_anew = !host_.has_core;
    save_credentials(host_.data_dir / "authority", fresh);
    host_.restart("it opens its ports for other hosts");
    return {.restarts = true};
}

CertifiedHost Founding::configured_server() const {
    return {host_.node, HostRole::server, host_.member(), {net::parse_host_port(peers_)->host}};
}

// Operators may run the command on all servers at once, but only one may make an authority. The
// others get it within a minute. Returns why this server must not; empty: it may.
coord::Task<std::string> Founding::claim_authority() {
    auto& client = host_.client;
    const std::string place = "/roster/authority";  // names the last server that made one
    static_cast<void>(co_await client.ensure_path(place));
    const auto last = co_await client.get_data(place);
    const bool is_known = last && !last->data.empty() && last->data != host_.node;
    if (is_known && host_.cluster_clock_ms() - last->stat.mtime <
                        std::chrono::milliseconds(std::chrono::minutes(2)).count())
        co_return last->data + " is creating a certificate authority for all servers; this server "
                               "gets it within a minute";
    if (last && co_await client.set_data(place, host_.node, last->stat.version))
        co_return std::string();
    co_return "the core did not answer, or another server is creating a certificate authority: try "
              "again in a minute";
}

coord::Task<ClusterAnswer> Founding::create() {
    if (peers_.empty()) co_return found({});
    if (is_adopting_)
        co_return refuse(
            "another server has created a certificate authority, and this server is adopting it");
    const auto self = configured_server();
    const auto& own = self.addresses.front();
    if (!net::is_host(own))
        co_return refuse("no certificate can name " + own +
                         ": write the servers' names or IP addresses into roster.toml");
    if (!is_certifiable(host_.node)) co_return refuse(bad_name);
    if (auto why = find_port_fault(host_.network, own, {client_tls_port}); !why.empty())
        co_return refuse(std::move(why));
    if (auto why = co_await claim_authority(); !why.empty()) co_return refuse(std::move(why));
    const auto fresh = found_cluster(make_authority(host_.clock_ms()), self, host_.clock_ms());
    const AuthorityTree tree{host_.client, fresh, host_.cluster_clock_ms};
    const auto listed = co_await tree.found(self);
    if (const auto* refusal = std::get_if<Refusal>(&listed)) co_return refuse(refusal->why);
    if (!is_saved([&] { save_credentials(host_.data_dir / "authority", fresh); }))
        co_return refuse("the certificate authority cannot be saved: the agent's log says why");
    host_.restart("it opens its port for other hosts");
    co_return ClusterAnswer{.restarts = true};
}

// The tree names the authority once this server has caught up.
coord::Task<void> Founding::adopt(CertificateAuthority made) {
    const auto path = current_authority_path(cluster_of(made.certificate));
    const auto self = configured_server();
    if (!net::is_host(self.addresses.front()) || !is_certifiable(host_.node)) co_return;
    if (std::exchange(is_adopting_, true)) co_return;
    boost::asio::steady_timer pause(host_.io);
    for (int tries = 0; tries < 600; ++tries) {
        pause.expires_after(std::chrono::seconds(1));
        co_await pause.async_wait(coord::use_tuple);
        const auto found = co_await host_.client.get_data(path);
        if (!found || decode_current_authority(found->data).key != key_of(made.certificate))
            continue;
        const auto members = co_await host_.client.get_data(members_path);
        if (!members) continue;
        auto fresh = found_cluster(std::move(made), self, host_.clock_ms());
        fresh.servers = parse_servers(members->data);
        if (!is_saved([&] { save_credentials(host_.data_dir / "authority", fresh); })) break;
        pause.expires_after(turn_of(fresh.address, fresh.servers));
        co_await pause.async_wait(coord::use_tuple);
        co_return host_.restart("it opens its port for other hosts");
    }
    is_adopting_ = false;
}

}  // namespace agent::authority
