#include "agent/cluster/authority/invitation.hpp"

#include <gtest/gtest.h>

namespace agent::authority {
namespace {

TEST(InvitationRecord, those_of_the_release_before_are_for_one_host) {
    EXPECT_EQ(decode_invitation(R"({"role":"server","until":5,"key":""})"),
              (Invitation{HostRole::server, 5, 1, 0}));
    EXPECT_EQ(decode_invitation(R"({"role":"agent","until":5,"key":"ab"})"),
              (Invitation{HostRole::agent, 5, 1, 1, "ab"}));
}

TEST(InvitationRecord, its_terms_have_limits) {
    EXPECT_EQ(find_fault(InvitationTerms{HostRole::agent, invited_hosts_max, invitation_lasts_max}),
              "");
    for (const auto& terms : {InvitationTerms{HostRole::agent, 0},
                              InvitationTerms{HostRole::agent, invited_hosts_max + 1},
                              InvitationTerms{HostRole::server, 2},
                              InvitationTerms{HostRole::agent, 1, {}},
                              InvitationTerms{HostRole::agent, 1, 2 * invitation_lasts_max}})
        EXPECT_NE(find_fault(terms), "");
}

}  // namespace
}  // namespace agent::authority
