#include "agent/cluster/bulletins/bulletins.hpp"

#include <gtest/gtest.h>

namespace agent::bulletins {
namespace {

HostsBulletin lost(std::int64_t fence, std::string node) {
    HostsBulletin bulletin{.fence = fence, .by = "host1", .known = 3};
    bulletin.absent.push_back(
        {.node = std::move(node), .why = Absence::stopped, .since_ms = 5, .services = {"web"}});
    return bulletin;
}

TEST(Bulletins, are_read_as_they_were_written) {
    const CoreBulletin core{4, "host1", {{"host1", "10.0.0.1:2888", ServerRole::standby, true}}};
    const IllBulletin ill{
        4,
        "host1",
        {{"4-1", FindingKind::hung, "web", "web-1", "host2", 7, "hangs", {{"host3", "timeout"}}}}};
    Bulletins read;

    EXPECT_EQ(take(core_part, encode(core), read), "");
    EXPECT_EQ(take(hosts_part, encode(lost(4, "host2")), read), "");
    EXPECT_EQ(take(ill_part, encode(ill), read), "");

    EXPECT_EQ(read.core, core);
    EXPECT_EQ(read.hosts, lost(4, "host2"));
    EXPECT_EQ(read.ill, ill);
}

TEST(Bulletins, are_never_overwritten_by_an_older_master) {
    const auto theirs = encode(lost(9, "host2"));

    EXPECT_FALSE(may_replace(theirs, 12, 8));
    EXPECT_TRUE(may_replace(theirs, 12, 9)) << "it is the same master";
    EXPECT_TRUE(may_replace(theirs, 12, 10));
    EXPECT_TRUE(may_replace(theirs, 7, 8)) << "a restored snapshot has set the numbers back";
    EXPECT_TRUE(may_replace("{", 12, 8));
    EXPECT_TRUE(may_replace("[]", 12, 8));
}

TEST(Bulletins, of_a_thousand_lost_hosts_are_cut_and_say_so) {
    HostsBulletin bulletin;
    for (int i = 0; i < 1000; ++i)
        bulletin.absent.push_back({.node = "host" + std::to_string(i) + std::string(200, 'x')});
    Bulletins read;

    const auto text = encode(bulletin);
    ASSERT_EQ(take(hosts_part, text, read), "");

    EXPECT_GT(text.size(), bulletin_bytes_max / 2);
    EXPECT_GT(read.hosts.more, 800U);
    EXPECT_EQ(read.hosts.absent.size() + read.hosts.more, 1000U);
    EXPECT_EQ(read.hosts.absent.front(), bulletin.absent.front());
}

TEST(Bulletins, that_are_malformed_change_nothing) {
    Bulletins read;
    take(hosts_part, encode(lost(1, "host2")), read);

    EXPECT_NE(take(hosts_part, "{", read), "");
    EXPECT_NE(take(hosts_part, R"({"fence":2,"absent":[{"why":"gone fishing"}]})", read), "");
    EXPECT_NE(take(hosts_part, std::string(bulletin_bytes_max + 1, ' '), read), "");
    EXPECT_EQ(take("weather", "of a later release", read), "");

    EXPECT_EQ(read.hosts, lost(1, "host2"));
    drop(hosts_part, read);
    EXPECT_EQ(read.hosts, HostsBulletin());
}

}  // namespace
}  // namespace agent::bulletins
