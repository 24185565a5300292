#include "agent/cluster/sites/pinning.hpp"

#include "agent/cluster/authority/certificates.hpp"

#include <gtest/gtest.h>

namespace agent::sites {
namespace {

using authority::CertificateAuthority;
using authority::HostRole;

// All of these have expired long ago.
struct Pinning : testing::Test {
    static std::string certify(const CertificateAuthority& by,
                               HostRole role = HostRole::server,
                               const std::string& key = authority::make_private_key()) {
        const authority::CertifiedHost host{"host1", role, 1, {"10.0.0.1"}};
        return authority::certificate_in(
            authority::issue(by, authority::make_request(key), host, 0).value_or(""));
    }

    const CertificateAuthority first = authority::make_authority(0);
    const CertificateAuthority second = authority::replace_authority(first, {}, 0);
    const CertificateAuthority third = authority::replace_authority(second, {}, 0);
};

TEST_F(Pinning, accepts_a_server_of_the_pinned_authority_whatever_the_date) {
    EXPECT_EQ(follow_authority(first.certificate, {certify(first)}, {}), first.certificate);
}

TEST_F(Pinning, refuses_agents_strangers_and_nonsense) {
    const auto stranger = authority::make_authority(0);
    const auto& pinned = first.certificate;

    EXPECT_EQ(follow_authority(pinned, {certify(first, HostRole::agent)}, {}), "");
    EXPECT_EQ(follow_authority(pinned, {certify(stranger), stranger.certificate}, {}), "");
    EXPECT_EQ(follow_authority(pinned, {pinned}, {}), "");
    EXPECT_EQ(follow_authority(pinned, {}, {}), "");
    EXPECT_EQ(follow_authority(pinned, {"nonsense"}, {""}), "");
    EXPECT_EQ(follow_authority("", {certify(first), pinned}, {}), "");
}

TEST_F(Pinning, follows_bridges_in_the_greeting_and_in_the_chain) {
    const auto server = certify(third);
    const auto& earlier = second.former->bridge;
    const auto& later = third.former->bridge;

    EXPECT_EQ(follow_authority(first.certificate, {server}, {earlier, later}), later);
    EXPECT_EQ(follow_authority(first.certificate, {server, later}, {earlier}), later);
    EXPECT_EQ(follow_authority(later, {server, third.certificate}, {earlier, later}), later);
    EXPECT_EQ(follow_authority(first.certificate, {server}, {later}), "");
}

TEST_F(Pinning, never_goes_back_to_a_former_authority) {
    const auto& pinned = second.former->bridge;

    EXPECT_EQ(follow_authority(pinned, {certify(first), first.certificate}, {pinned}), "");
}

TEST_F(Pinning, takes_no_certificate_of_a_host_as_a_bridge) {
    const auto key = authority::make_private_key();
    const CertificateAuthority host{certify(first, HostRole::agent, key), key};

    EXPECT_EQ(follow_authority(first.certificate, {certify(host)}, {host.certificate}), "");
}

}  // namespace
}  // namespace agent::sites
