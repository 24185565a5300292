#include "agent/cluster/authority/invitation_store.hpp"

#include "tests/agent/cluster/authority/admitting_core.hpp"

#include <gmock/gmock.h>

#include <string>
#include <vector>

namespace agent::authority {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

using InvitationStoreTest = AdmittingCore;

TEST_F(InvitationStoreTest, lists_an_invitation_until_it_is_removed_or_has_expired) {
    const auto& tree = admissions.tree();
    const auto open_ids = [&] {
        const auto open = coord::run_task(io, read_invitations(tree));
        std::vector<std::string> ids;
        for (const auto& one : std::get<0>(open)) ids.push_back(one.id);
        return ids;
    };
    const auto first = invitation_id(hash_of(invite().secret));
    now_ms += 1000;
    const auto second = invitation_id(hash_of(invite().secret));
    EXPECT_THAT(open_ids(), ElementsAre(first, second));

    coord::run_task(io, remove_invitation(tree, first));
    EXPECT_THAT(open_ids(), ElementsAre(second));
    EXPECT_TRUE(std::get<Refusal>(coord::run_task(io, remove_invitation(tree, first))).is_unknown);

    now_ms += in_ms(invitation_lasts) + 1;
    EXPECT_THAT(open_ids(), IsEmpty());
}

}  // namespace
}  // namespace agent::authority
