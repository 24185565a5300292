#include "agent/cluster/rights/core_gate.hpp"

#include "agent/base/model/service.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/log.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <cstddef>
#include <string_view>
#include <unistd.h>
#include <utility>

namespace agent::rights {
namespace {

constexpr std::array<std::string_view, 5> verbs{
    "read", "create", "change", "remove", "set the ACL of"};

bool is(const coord::TlsPeer& certificate, std::string_view role) {
    const auto& uris = certificate.uris;
    return !certificate.common_name.empty() &&
           std::find(uris.begin(), uris.end(), role) != uris.end();
}

// Returns "/roster/kv" for "/roster/kv/app/name", and "/services" for everything below it, so that
// there is one line in the log for all keys, and one for all services. The path comes from the
// client.
std::string area_of(std::string_view path) {
    constexpr std::size_t shown_max = 100;
    constexpr std::string_view own = "/roster/";
    const auto end = path.find('/', path.starts_with(own) ? own.size() : 1);
    return coord::percent_encode(path.substr(0, std::min(end, shown_max)),
                                 [](char c) { return c != '"'; });  // It would end the log's field.
}

// The user's agent has checked the right to use locks.
std::shared_ptr<const Rules> rules_of_relayed_user() {
    auto rules = std::make_shared<Rules>();
    rules->set_prefix(Resource::node, "", Access::read);
    rules->set_prefix(Resource::session, "", Access::own);
    return rules;
}

}  // namespace

CoreGate::CoreGate(std::shared_ptr<const Permissions> permissions)
    : permissions_(std::move(permissions)) {
    assert(permissions_);
}

void CoreGate::replace(std::shared_ptr<const Permissions> permissions) {
    permissions_ = std::move(permissions);
}

void CoreGate::add_host(std::string_view node) {
    constexpr std::size_t hosts_max = 200'000;  // with those that went without being revoked
    if (hosts_.size() < hosts_max) hosts_.insert(escape_component(node));
}

void CoreGate::remove_host(std::string_view node) { hosts_.erase(escape_component(node)); }

coord::ClientRights CoreGate::meet(int socket, const coord::TlsPeer* certificate) {
    const auto client = std::make_shared<Client>();
    const bool is_server = certificate != nullptr && is(*certificate, "roster:role:server");
    if (certificate != nullptr && certificate->is_user) {
        client->caller = host::find_caller(socket);
        client->known.rules = rules_of_relayed_user();
        client->is_relayed = true;
    } else if (is_server || (certificate != nullptr && is(*certificate, "roster:role:agent"))) {
        client->known.node = certificate->common_name;
        client->known.is_server = is_server;
        client->known.hosts = &hosts_;
    } else {
        auto& caller = client->caller;
        caller = host::find_caller(socket);
        // The rights of other users do not depend on their place, and they can create any number of
        // control groups.
        if (caller.user == 0U || caller.user == ::geteuid()) places_.complete(caller);
        if (caller.user && caller.user_name.empty())
            caller.user_name = std::to_string(*caller.user);
    }
    return [this, client](const coord::ZnodeUse& use) { return judge(*client, use); };
}

coord::Ruling CoreGate::judge(Client& client, const coord::ZnodeUse& use) {
    // The agent of a relayed user may have access control on, whatever this server has.
    const auto access_control =
        client.is_relayed ? config::AccessControl::on : permissions_->access_control();
    if (access_control == config::AccessControl::off) return {};
    if (!client.is_relayed && client.from != permissions_) {
        client.from = permissions_;
        client.known.rules = permissions_->of(client.caller);
    }
    const auto ruling = agent::rights::judge(client.known, use);
    if (use.kind == coord::ZnodeUse::Kind::read_all) return ruling;
    if (ruling.is_allowed)
        return access_control == config::AccessControl::on ? ruling : coord::Ruling();
    const bool is_on = access_control == config::AccessControl::on;
    denials_.count(is_on);
    const auto& node = client.known.node;
    const auto who = node.empty() ? host::describe(client.caller) : "agent of " + node;
    const auto wish =
        std::string(verbs.at(static_cast<std::size_t>(use.kind))) + " " + area_of(use.path);
    if (denials_.is_news(who + wish))
        coord::logger("agent.rights")
            .warn("{} client=\"{}\" wants=\"{}\" to_grant='{}'",
                  is_on ? "core client refused" : "core client would be refused",
                  who,
                  wish,
                  node.empty() ? grant_for(client.caller, "operate") : "");
    return {.is_allowed = !is_on};
}

}  // namespace agent::rights
