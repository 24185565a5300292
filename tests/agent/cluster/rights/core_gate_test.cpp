#include "agent/cluster/rights/core_gate.hpp"

#include <gtest/gtest.h>

namespace agent::rights {
namespace {

using Kind = coord::ZnodeUse::Kind;

std::shared_ptr<const Permissions> permissions(config::AccessControl authority) {
    return std::make_shared<const Permissions>(authority, std::vector<config::Grant>{}, 990);
}

coord::TlsPeer certificate(std::string node, std::string role) {
    coord::TlsPeer peer;
    peer.common_name = std::move(node);
    peer.uris = {"roster:role:" + std::move(role)};
    return peer;
}

constexpr coord::ZnodeUse writes_key{Kind::write, "/roster/kv/app"};
constexpr int closed = -1;

TEST(CoreGate, a_certificate_with_a_role_makes_an_agent) {
    CoreGate gate(permissions(config::AccessControl::on));
    const auto agent = certificate("host1", "agent");
    const auto other = certificate("host1", "printer");
    const auto nameless = certificate("", "agent");

    EXPECT_TRUE(gate.meet(closed, &agent)(writes_key).is_allowed);
    EXPECT_FALSE(gate.meet(closed, &other)(writes_key).is_allowed);
    EXPECT_FALSE(gate.meet(closed, &nameless)(writes_key).is_allowed);
    EXPECT_FALSE(gate.meet(closed, nullptr)(writes_key).is_allowed);
}

TEST(CoreGate, a_relayed_user_may_lock_but_has_no_rights_of_its_host) {
    CoreGate gate(permissions(config::AccessControl::off));
    auto relayed = certificate("host1", "server");
    relayed.is_user = true;
    const auto rights = gate.meet(closed, &relayed);

    EXPECT_TRUE(rights({Kind::remove, "/roster/locks/backup/lock-1"}).is_allowed);
    EXPECT_FALSE(rights(writes_key).is_allowed);
    EXPECT_FALSE(rights({Kind::read, "/roster/acl"}).is_allowed);
    EXPECT_FALSE(rights({Kind::write, "/services/web/1@host1"}).is_allowed);
    EXPECT_FALSE(rights({Kind::read_all, "/"}).is_allowed);
}

TEST(CoreGate, agents_may_read_everything_and_others_only_without_access_control) {
    CoreGate gate(permissions(config::AccessControl::off));
    const auto agent = certificate("host1", "agent");
    const coord::ZnodeUse reads_all{Kind::read_all, "/"};
    const auto stranger = gate.meet(closed, nullptr);
    EXPECT_TRUE(stranger(reads_all).is_allowed);

    gate.replace(permissions(config::AccessControl::on));

    EXPECT_FALSE(stranger(reads_all).is_allowed);
    EXPECT_TRUE(gate.meet(closed, &agent)(reads_all).is_allowed);
}

TEST(CoreGate, a_changed_configuration_holds_for_open_connections) {
    CoreGate gate(permissions(config::AccessControl::off));
    const auto agent = certificate("host1", "agent");
    const auto rights = gate.meet(closed, &agent);
    const coord::ZnodeUse writes_foreign{Kind::write, "/roster/stats/host2"};
    const coord::ZnodeUse removes{Kind::remove, "/services/web/1"};

    EXPECT_TRUE(rights(writes_foreign).is_allowed);
    gate.replace(permissions(config::AccessControl::warn));
    EXPECT_TRUE(rights(writes_foreign).is_allowed) << "it is only logged";
    EXPECT_FALSE(rights(removes).guards_removal);
    gate.replace(permissions(config::AccessControl::on));
    EXPECT_FALSE(rights(writes_foreign).is_allowed);
    EXPECT_TRUE(rights(removes).guards_removal);
}

}  // namespace
}  // namespace agent::rights
