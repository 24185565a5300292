#include "agent/cluster/sites/trust.hpp"

#include "agent/cluster/authority/certificates.hpp"
#include "agent/cluster/sites/greeting.hpp"
#include "agent/cluster/sites/site.hpp"

#include <gtest/gtest.h>

namespace agent::sites {
namespace {

struct TrustOfEast : testing::Test {
    TrustOfEast() { trust.link({"west", of_west.certificate, "hash"}, "east"); }

    [[nodiscard]] bool allows(const LinkedSite& site, const std::string& as = "east") const {
        return !trust.check_link(site, as, "DC1").failed();
    }

    const authority::CertificateAuthority of_west = authority::make_authority(0);
    const std::string other = authority::make_authority(0).certificate;
    Trust trust;
};

TEST_F(TrustOfEast, is_read_as_it_was_written) {
    trust.invite({"open", "east", "key", {{"api-*"}, true}, 1000, "root"}, 0);
    trust.add_bridge("bridge");

    EXPECT_EQ(decode_trust(encode(trust)).value, trust);
}

TEST_F(TrustOfEast, refuses_names_that_mean_something_else) {
    EXPECT_TRUE(allows({"north", other}));
    for (const auto* name : {"east", "dc1", "any", "North", "", "west"})
        EXPECT_FALSE(allows({name, other})) << name;
}

TEST_F(TrustOfEast, links_a_cluster_again_under_its_name_only) {
    const auto renewed = authority::replace_authority(of_west, {}, 0).certificate;

    EXPECT_TRUE(allows({"west", renewed}));
    EXPECT_FALSE(allows({"north", renewed}));
}

TEST_F(TrustOfEast, keeps_the_own_name_until_the_last_link_goes) {
    EXPECT_FALSE(allows({"north", other}, "south"));
    trust.unlink("west");
    EXPECT_TRUE(allows({"north", other}, "south"));
}

TEST_F(TrustOfEast, at_its_limit_still_renews_a_link) {
    while (trust.sites.size() < sites_max)
        trust.link({"site" + std::to_string(trust.sites.size())}, "east");

    EXPECT_FALSE(allows({"north", other}));
    EXPECT_TRUE(allows({"west", of_west.certificate}));
}

TEST_F(TrustOfEast, forgets_invitations_that_are_used_expired_or_too_many) {
    trust.invite({.hash = "expired", .until_ms = 10}, 0);
    trust.invite({.hash = "used", .until_ms = 100}, 20);
    trust.link({"north", other, "used"}, "east");
    EXPECT_TRUE(trust.invitations.empty());

    for (std::size_t i = 0; i <= site_invitations_max; ++i)
        trust.invite({.hash = std::to_string(i), .until_ms = 100}, 20);
    EXPECT_EQ(trust.invitations.front().hash, "1");
}

TEST_F(TrustOfEast, keeps_the_latest_bridges_once_each) {
    for (std::size_t i = 0; i < 2 * (bridges_max + 1); ++i) trust.add_bridge(std::to_string(i / 2));

    EXPECT_EQ(trust.bridges.size(), bridges_max);
    EXPECT_EQ(trust.bridges.front(), "1");
}

TEST(ExportPatterns, are_names_or_end_with_a_star) {
    EXPECT_FALSE(check_exports({{"web", "api-*", "*"}}).failed());
    for (const auto* pattern : {"", "a*b", "**", "a\n", "\xff"})
        EXPECT_TRUE(check_exports({{pattern}}).failed()) << pattern;
    EXPECT_TRUE(check_exports({{std::string(export_bytes_max, 'a')}}).failed());
}

TEST(SiteAddress, gets_the_port_of_the_servers) {
    EXPECT_EQ(complete_address("east.example"), "east.example:2281");
    EXPECT_EQ(complete_address("fd00::1"), "[fd00::1]:2281");
    EXPECT_EQ(complete_address("10.0.0.1:443"), "10.0.0.1:443");
    for (const auto* wrong : {"", "0.0.0.0", "10.0.0.1:0", "a,b", "fe80::1%eth0"})
        EXPECT_EQ(complete_address(wrong), "") << wrong;
}

TEST(SiteAddress, of_the_invitation_is_dialled_every_other_time) {
    const LinkedSite site{.addresses = {"a:2281"}, .servers = {"a", "b", "c"}};
    std::string dialled;
    for (std::size_t attempt = 0; attempt < 6; ++attempt)
        dialled += choose_address(site, attempt).front();

    EXPECT_EQ(dialled, "abacab");
}

}  // namespace
}  // namespace agent::sites
