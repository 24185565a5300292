#include "agent/cluster/authority/revocations.hpp"

#include "agent/cluster/authority/invitation_store.hpp"
#include "coord/base/path_component.hpp"
#include "tests/agent/cluster/authority/admitting_core.hpp"

#include <gmock/gmock.h>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace agent::authority {
namespace {

using testing::HasSubstr;
using testing::UnorderedElementsAre;

using RevocationsTest = AdmittingCore;

TEST_F(RevocationsTest, a_revocation_can_be_repeated_but_a_stranger_is_unknown) {
    const auto revoke = [&](const std::string& node) {
        return coord::run_task(io, revoke_host(admissions.tree(), node, {}, {}));
    };
    ASSERT_EQ(join(invite(), "web-1", make_private_key()).refusal, "");
    ASSERT_TRUE(std::holds_alternative<HostRole>(revoke("web-1")));

    EXPECT_TRUE(std::holds_alternative<HostRole>(revoke("web-1")));
    EXPECT_TRUE(std::get<Refusal>(revoke("web-2")).is_unknown);
}

TEST_F(RevocationsTest, at_their_limit_only_revocations_that_keep_nobody_out_are_forgotten) {
    const auto revoked = authority_path(credentials.authority_name()) + "/revoked";
    const auto revoke = [&](const std::string& node) {
        return coord::run_task(io, revoke_host(admissions.tree(), node, {}, {}));
    };
    const auto sidecar_joins = [&](const JoinToken& token, const std::string& node) {
        JoinRequest request{token.secret, node, make_request(make_private_key())};
        request.is_sidecar = true;
        return ask(token, request).refusal.empty();
    };
    const auto older = invite(HostRole::agent, 10);
    for (const auto* node : {"early", "late", "last"}) ASSERT_TRUE(sidecar_joins(older, node));
    ASSERT_TRUE(std::holds_alternative<HostRole>(revoke("early")));
    std::vector<coord::Op> ops;
    for (std::size_t i = 2; i < revocations_max; ++i) {
        const auto name = i == 2 ? "server db" : "host " + std::to_string(i);
        ops.emplace_back(coord::CreateOp{revoked + "/" + coord::escape_component(name),
                                         "",
                                         coord::CreateMode::persistent,
                                         {{coord::perm::all, coord::server_agent}}});
        if (i % 500 != 499) continue;
        ASSERT_TRUE(coord::run_task(io, client.multi(std::exchange(ops, {}))).has_value());
    }
    const auto newer = invite(HostRole::agent, 10);
    ASSERT_TRUE(std::holds_alternative<HostRole>(revoke("late")));

    const auto id = invitation_id(hash_of(older.secret));
    EXPECT_THAT(std::get<Refusal>(revoke("last")).why, HasSubstr(id));
    EXPECT_FALSE(sidecar_joins(older, "early"));

    coord::run_task(io, remove_invitation(admissions.tree(), id));
    EXPECT_TRUE(std::holds_alternative<HostRole>(revoke("last")));
    EXPECT_THAT(coord::run_task(io, client.get_children(revoked)).value().names,
                UnorderedElementsAre(coord::escape_component("server db"),
                                     coord::escape_component("host late"),
                                     coord::escape_component("host last")));
    EXPECT_FALSE(sidecar_joins(older, "early"));
    EXPECT_FALSE(sidecar_joins(newer, "late"));
}

}  // namespace
}  // namespace agent::authority
