#include "coord/raft/waiting_servers.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace coord {
namespace {

using std::chrono_literals::operator""s;
using testing::Contains;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

constexpr WaitingServers::Time start{1000s};

TEST(WaitingServers, each_server_is_listed_once) {
    WaitingServers servers;

    EXPECT_TRUE(servers.add(MemberId{1}, "a:1", start));
    EXPECT_FALSE(servers.add(MemberId{1}, "a:1", start));
    EXPECT_TRUE(servers.add(MemberId{2}, "a:1", start)) << "it has lost its disk once more";

    EXPECT_THAT(servers.list(start), ElementsAre(Member{MemberId{2}, "a:1", MemberRole::spare}));
}

TEST(WaitingServers, a_host_cannot_fill_the_whole_list) {
    WaitingServers servers;
    servers.add(MemberId{1}, "a:1", start);
    for (int port = 1; port <= 100; ++port) {
        servers.add(MemberId{1}, "b:" + std::to_string(port), start);
    }

    EXPECT_THAT(servers.list(start), SizeIs(9));
    EXPECT_THAT(servers.list(start), Contains(Member{MemberId{1}, "a:1", MemberRole::spare}));
}

TEST(WaitingServers, a_silent_server_is_removed) {
    WaitingServers servers;
    servers.add(MemberId{1}, "a:1", start);

    EXPECT_THAT(servers.list(start + 11s), IsEmpty());
    EXPECT_TRUE(servers.add(MemberId{1}, "a:1", start + 11s));
}

TEST(WaitingServers, a_silent_server_stays_while_it_has_a_link) {
    WaitingServers servers;
    servers.add(MemberId{1}, "a:1", start, false);
    servers.set_linked(MemberId{1}, true);

    servers.add(MemberId{2}, "b:1", start + 11s);
    EXPECT_THAT(servers.list(start + 11s), SizeIs(2));

    servers.set_linked(MemberId{1}, false);
    EXPECT_THAT(servers.list(start + 11s), SizeIs(1));
}

TEST(WaitingServers, a_new_member_is_removed_from_the_list) {
    WaitingServers servers;
    servers.add(MemberId{1}, "a:1", start);

    servers.forget({{MemberId{1}, "a:1", MemberRole::voter}});

    EXPECT_THAT(servers.list(start), IsEmpty());
}

TEST(WaitingServers, a_former_member_is_not_a_newcomer) {
    WaitingServers servers;
    servers.add(MemberId{1}, "a:1", start);
    servers.add(MemberId{2}, "b:1", start, false);

    EXPECT_THAT(servers.list(start), SizeIs(2));
    EXPECT_THAT(servers.newcomers(start),
                ElementsAre(Member{MemberId{1}, "a:1", MemberRole::spare}));
}

TEST(WaitingServers, the_list_is_limited) {
    WaitingServers servers;
    for (std::uint64_t id = 1; id <= 1000; ++id) {
        servers.add(MemberId{id}, std::to_string(id) + ":1", start);
    }

    EXPECT_THAT(servers.list(start), SizeIs(64));
}

}  // namespace
}  // namespace coord
