#include "agent/cluster/authority/authority_tree.hpp"

#include "agent/base/model/record_json.hpp"
#include "agent/base/model/service.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/log.hpp"
#include "coord/base/path_component.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace agent::authority {

namespace json = boost::json;

std::string authority_path(const std::string& cluster) { return "/roster/authority/" + cluster; }

std::string claim_of(const std::string& node) {
    return "names/" + escape_component(fold_case(node));
}

std::string sidecar_of(const std::string& node) {
    return "sidecars/" + escape_component(fold_case(node));
}

std::string host_record_of(const std::string& node) {
    return std::string(hosts_root) + "/" + escape_component(node);
}

coord::CreateOp create_for_servers(std::string path, std::string data) {
    return {std::move(path),
            std::move(data),
            coord::CreateMode::persistent,
            {{coord::perm::all, coord::server_agent}}};
}

std::string current_authority_path(const std::string& cluster) {
    return authority_path(cluster) + "/current";
}

std::string encode(const CurrentAuthority& current) {
    return json::serialize(json::object{{"key", current.key}, {"until", current.until_ms}});
}

CurrentAuthority decode_current_authority(std::string_view text) {
    boost::system::error_code malformed;
    const auto value = json::parse(text, malformed);
    std::string error;
    const JsonReader in(value, error);
    return {in.text("key"), in.number("until")};
}

bool is_certifiable(std::string_view node) {
    const auto is_plain = [](char c) { return c > ' ' && c < 127; };
    return !node.empty() && node.size() <= host_name_bytes_max &&
           std::all_of(node.begin(), node.end(), is_plain);
}

std::int64_t AdmittedHost::certified_ms() const { return until_ms - in_ms(certificate_lasts); }

std::string AdmittedHost::encode() const {
    json::object out{{"node", host.node},
                     {"role", json::string(format(host.role))},
                     {"member", fmt::format("{:016x}", host.member)},
                     {"address", host.addresses.front()},
                     {"until", until_ms},
                     {"authority", authority}};
    if (!token.empty()) out["token"] = token;
    if (is_retired) out["retired"] = true;
    return json::serialize(out);
}

AdmittedHost AdmittedHost::decode(std::string_view text) {
    boost::system::error_code malformed;
    const auto value = json::parse(text, malformed);
    std::string error;
    const JsonReader in(value, error);
    const auto role = in.text("role") == "server" ? HostRole::server : HostRole::agent;
    const auto member = in.text("member");
    AdmittedHost listed{
        {in.text("node"), role, 0, {in.text("address")}}, in.number("until"), in.text("authority")};
    std::from_chars(member.data(), member.data() + member.size(), listed.host.member, 16);
    listed.token = in.text("token");
    listed.is_retired = in.flag("retired");
    return listed;
}

bool AdmittedHost::describes(std::string_view listed, const coord::TlsPeer& certificate) {
    const auto host = decode(listed).host;
    const auto& uris = certificate.uris;
    const auto role = "roster:role:" + std::string(format(host.role));
    return certificate.common_name == host.node &&
           std::find(uris.begin(), uris.end(), role) != uris.end();
}

std::string AuthorityTree::path(std::string_view below) const {
    return fmt::format("{}/{}", root, below);
}

// The root's name comes from a new key, so no other client can have created it.
coord::Task<std::variant<std::monostate, Refusal>> AuthorityTree::found(CertifiedHost self) const {
    const auto key = key_of(credentials.certificate);
    const auto parent = co_await client.ensure_path("/roster/authority");
    if (!parent) co_return Refusal{no_answer};
    std::vector<coord::Op> ops{create_for_servers(root, ""),
                               create_for_servers(path("invitations"), ""),
                               create_for_servers(path("names"), ""),
                               create_for_servers(path("keys"), "")};
    auto made = co_await client.multi(std::move(ops));
    if (!made) co_return Refusal{no_answer};
    const auto authority = key_of(credentials.authority.certificate);
    auto current = create_for_servers(path("current"), encode(CurrentAuthority{authority}));
    current.acl.push_back({coord::perm::read, {"world", "anyone"}});
    ops = {std::move(current)};
    made = co_await client.multi(std::move(ops));
    if (!made) co_return Refusal{no_answer};
    const AdmittedHost listed{
        std::move(self), clock_ms() + in_ms(certificate_lasts), authority, key};
    ops = {create_for_servers(path(claim_of(listed.host.node)), key),
           create_for_servers(path("keys/" + key), listed.encode())};
    made = co_await client.multi(std::move(ops));
    if (!made) co_return Refusal{no_answer};
    if (made->first_error() != coord::Errc::node_exists) co_return std::monostate();
    const auto known = co_await client.get_data(path("keys/" + key));
    const auto before = known ? AdmittedHost::decode(known->data) : listed;
    if (before.authority != authority ||
        before.host.addresses.front() != listed.host.addresses.front() ||
        before.host.member != listed.host.member)
        static_cast<void>(
            co_await client.set_data(path("keys/" + key), listed.encode(), known->stat.version));
    co_return std::monostate();
}

coord::Task<void> AuthorityTree::make_parent(std::string below) const {
    const auto found = co_await client.exists(path(below));
    std::vector<coord::Op> ops{create_for_servers(path(below), "")};
    if (!found) static_cast<void>(co_await client.multi(std::move(ops)));
}

coord::Task<coord::Fallible> AuthorityTree::enter(AdmittedHost listed,
                                                  std::vector<coord::Op> also) const {
    const auto& host = listed.host;
    also.emplace_back(create_for_servers(path(claim_of(host.node)), listed.key));
    also.emplace_back(create_for_servers(path("keys/" + listed.key), listed.encode()));
    const auto made = co_await client.multi(std::move(also));
    if (made && made->first_error() == coord::Errc::node_exists) {
        co_return coord::failure(
            "the cluster has a host named " + host.node +
            ": set another \"node\" in this host's roster.toml, or run 'roster members revoke " +
            host.node + "' there if it is gone, and join again");
    }
    if (!made || made->first_error() != coord::Errc::ok) co_return coord::failure(no_answer);
    coord::logger("agent.authority")
        .info("host admitted node={} role={} address={}",
              host.node,
              format(host.role),
              host.addresses.front());
    co_return coord::Fallible();
}

coord::Task<bool> AuthorityTree::has_session(std::string node) const {
    const auto here = co_await client.exists(node_path(node));
    co_return here || here.error() != coord::Errc::no_node;
}

// One that has just been admitted has had no time to connect.
coord::Task<bool> AuthorityTree::is_forgotten(AdmittedHost listed) const {
    if (clock_ms() - listed.certified_ms() < in_ms(std::chrono::minutes(1))) co_return false;
    const auto all = co_await client.exists(std::string(hosts_root));
    const auto record = co_await client.exists(host_record_of(listed.host.node));
    if (!all || record || record.error() != coord::Errc::no_node) co_return false;
    const bool is_here = co_await has_session(listed.host.node);
    co_return !is_here;
}

coord::Task<std::optional<std::vector<AdmittedHost>>> AuthorityTree::list(std::string below) const {
    const auto keys = co_await client.get_children(path(below));
    if (keys.error() == coord::Errc::no_node && below != "keys")
        co_return std::vector<AdmittedHost>();
    if (!keys) co_return std::nullopt;
    std::vector<std::string> paths;
    for (const auto& key : keys->names) paths.push_back(path(below) + "/" + key);
    const auto read = co_await client.get_data_of(std::move(paths));
    if (!read) co_return std::nullopt;
    std::vector<AdmittedHost> all;
    for (std::size_t i = 0; i < read->size(); ++i) {
        const auto& host = read->at(i);
        if (!host && host.error() != coord::Errc::no_node) co_return std::nullopt;
        if (!host) continue;  // It has just been revoked.
        all.push_back(AdmittedHost::decode(host->data));
        all.back().key = keys->names[i];
        all.back().version = host->stat.version;
    }
    co_return all;
}

coord::Task<std::variant<AdmittedHost, Refusal>>
AuthorityTree::find(const std::string& node) const {
    const auto key = co_await client.get_data(path(claim_of(node)));
    if (!key && key.error() == coord::Errc::no_node)
        co_return Refusal{"the cluster has admitted no host named " + node, true};
    if (!key) co_return Refusal{no_answer};
    const auto read = co_await client.get_data(path("keys/" + key->data));
    if (!read) co_return Refusal{no_answer};
    auto host = AdmittedHost::decode(read->data);
    host.key = key->data;
    host.version = read->stat.version;
    co_return host;
}

coord::Task<std::variant<HostRole, Refusal>>
AuthorityTree::remove(const AdmittedHost& host, std::vector<coord::Op> also) const {
    also.emplace_back(coord::RemoveOp{path(claim_of(host.host.node))});
    also.emplace_back(coord::RemoveOp{path("keys/" + host.key)});
    const auto done = co_await client.multi(std::move(also));
    if (!done || done->first_error() != coord::Errc::ok) co_return Refusal{no_answer};
    coord::logger("agent.authority").warn("host revoked node={}", host.host.node);
    co_return host.host.role;
}

}  // namespace agent::authority
