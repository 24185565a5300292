#include "coord/raft/formation.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace coord {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

const std::vector<std::string> three_addresses{"a:1", "b:1", "c:1"};

Hello hello_of(std::uint64_t id,
               const std::string& address,
               std::vector<std::string> servers = three_addresses) {
    Hello hello;
    hello.id = MemberId{id};
    hello.address = address;
    hello.servers = std::move(servers);
    return hello;
}

const std::vector<Member> table{{MemberId{1}, "a:1", MemberRole::voter},
                                {MemberId{2}, "b:1", MemberRole::voter},
                                {MemberId{3}, "c:1", MemberRole::voter}};

TEST(Formation, announces_the_members_only_when_all_have_been_seen) {
    Formation a(MemberId{1}, "a:1", {"c:1", "a:1", "b:1"});
    a.heard("b:1", hello_of(2, "b:1"));
    EXPECT_THAT(a.seen(), IsEmpty());
    EXPECT_THAT(a.waits_for(), HasSubstr("c:1"));

    a.heard("c:1", hello_of(3, "c:1"));

    EXPECT_EQ(a.seen(), table);
    EXPECT_EQ(a.decision(), std::nullopt);
}

TEST(Formation, founds_a_cluster_when_all_announce_the_same_members) {
    Formation a(MemberId{1}, "a:1", three_addresses);
    auto b = hello_of(2, "b:1");
    auto c = hello_of(3, "c:1");
    a.heard("b:1", b);
    a.heard("c:1", c);
    b.founders = table;
    a.heard("b:1", b);
    EXPECT_EQ(a.decision(), std::nullopt);
    c.founders = table;
    a.heard("c:1", c);

    const auto decision = a.decision();

    EXPECT_EQ(decision, (ClusterIdentity{derive_cluster_id(table), table}));
}

TEST(Formation, an_unreachable_server_no_longer_counts_as_seen) {
    Formation a(MemberId{1}, "a:1", three_addresses);
    a.heard("b:1", hello_of(2, "b:1"));
    a.heard("c:1", hello_of(3, "c:1"));

    a.lost("b:1");

    EXPECT_THAT(a.seen(), IsEmpty());
}

TEST(Formation, of_one_server_is_decided_at_once) {
    const Formation alone(MemberId{1}, "a:1", {"a:1"});
    const std::vector<Member> self{{MemberId{1}, "a:1", MemberRole::voter}};

    EXPECT_EQ(alone.decision(), (ClusterIdentity{derive_cluster_id(self), self}));
}

TEST(Formation, joins_the_cluster_that_lists_it_as_a_member) {
    Formation c(MemberId{3}, "c:1", three_addresses);
    auto a = hello_of(1, "a:1", {});
    a.cluster = derive_cluster_id(table);
    a.members = a.founders = table;

    c.heard("a:1", a);

    EXPECT_EQ(c.decision(), (ClusterIdentity{derive_cluster_id(table), table}));
}

TEST(Formation, waits_to_be_added_to_an_existing_cluster) {
    Formation late(MemberId{9}, "c:1", three_addresses);
    auto a = hello_of(1, "a:1");
    a.cluster = derive_cluster_id(table);
    a.members = a.founders = table;
    late.heard("a:1", a);
    auto b = hello_of(2, "b:1");
    b.founders = table;
    late.heard("b:1", b);

    EXPECT_EQ(late.decision(), std::nullopt);
    EXPECT_TRUE(late.awaits_invitation());
    EXPECT_THAT(late.waits_for(), HasSubstr("0000000000000009"));
    EXPECT_THAT(late.waits_for(), HasSubstr("0000000000000003"));

    a.members.push_back({MemberId{9}, "c:1", MemberRole::spare});
    late.heard("a:1", a);

    EXPECT_EQ(late.decision(), (ClusterIdentity{derive_cluster_id(table), table}));
}

TEST(Formation, a_new_server_names_the_command_that_adds_it) {
    Formation late(MemberId{9}, "d:1", {"a:1", "d:1"});
    auto a = hello_of(1, "a:1");
    a.cluster = derive_cluster_id(table);
    a.members = a.founders = table;

    late.heard("a:1", a);

    EXPECT_THAT(late.waits_for(), HasSubstr("'roster servers add d:1'"));
}

TEST(Formation, different_lists_of_servers_are_reported) {
    Formation a(MemberId{1}, "a:1", three_addresses);
    a.heard("b:1", hello_of(2, "b:1", {"a:1", "b:1"}));
    a.heard("c:1", hello_of(3, "c:1"));

    EXPECT_THAT(a.seen(), IsEmpty());
    EXPECT_TRUE(a.is_misconfigured());
    EXPECT_THAT(a.waits_for(), HasSubstr("[a:1, b:1, c:1]"));
    EXPECT_THAT(a.waits_for(), HasSubstr("[a:1, b:1]"));
}

TEST(Formation, a_copied_data_directory_is_reported) {
    Formation a(MemberId{1}, "a:1", three_addresses);
    a.heard("b:1", hello_of(2, "b:1"));
    a.heard("c:1", hello_of(2, "c:1"));

    EXPECT_THAT(a.seen(), IsEmpty());
    EXPECT_TRUE(a.is_misconfigured());
    EXPECT_THAT(a.waits_for(), HasSubstr("b:1 and c:1"));
}

TEST(Formation, a_server_with_another_address_than_configured_is_reported) {
    Formation a(MemberId{1}, "a:1", three_addresses);
    a.heard("b:1", hello_of(2, "c:1"));
    a.heard("c:1", hello_of(3, "c:1"));

    EXPECT_THAT(a.seen(), IsEmpty());
    EXPECT_TRUE(a.is_misconfigured());
    EXPECT_THAT(a.waits_for(), HasSubstr("b:1"));
}

// Servers that exchange Hellos, crash at any time, and lose their disks. Responses are delayed, so
// they may be outdated when they arrive, but those of one server stay in order.
class Servers {
public:
    Servers(std::size_t count, unsigned seed) : random_(seed) {
        for (std::size_t i = 0; i < count; ++i) {
            addresses_.push_back("10.0.0." + std::to_string(i) + ":2888");
        }
        servers_.resize(count);
        for (auto& server : servers_) server.id = draw_id();
    }

    void step(bool with_faults) {
        auto& one = servers_[below(servers_.size())];
        const auto fault = with_faults ? below(40) : 40;
        if (fault == 0) return crash(one);
        if (fault == 1) {
            crash(one);
            lose_disk(one);
            return;
        }
        if (!one.formation && !one.identity) return start(one);
        if (one.formation) talk(one);
    }

    void check() const {
        const ClusterIdentity* only = nullptr;
        for (const auto& server : servers_) {
            if (!server.identity) continue;
            ASSERT_TRUE(only == nullptr || *only == *server.identity);
            only = &*server.identity;
        }
    }

    [[nodiscard]] bool all_are_members() const {
        return std::all_of(servers_.begin(), servers_.end(), [](const auto& server) {
            return server.identity.has_value();
        });
    }
    [[nodiscard]] bool others_wait_to_be_added() const {
        return std::all_of(servers_.begin(), servers_.end(), [](const auto& server) {
            return server.identity || (server.formation && server.formation->awaits_invitation());
        });
    }
    [[nodiscard]] bool lost_a_disk() const { return lost_a_disk_; }

private:
    struct Server {
        MemberId id{};                            // on disk
        std::optional<ClusterIdentity> identity;  // on disk
        std::optional<Formation> formation;       // while it runs without a cluster
        // In flight; nullopt: the server was not reached.
        std::map<std::string, std::optional<Hello>> answers;
        bool crashed = true;
    };

    std::size_t below(std::size_t count) { return random_() % count; }
    MemberId draw_id() { return MemberId{(std::uint64_t{random_()} << 32U) | random_()}; }
    std::size_t index_of(const Server& one) const {
        return static_cast<std::size_t>(&one - servers_.data());
    }

    void start(Server& one) {
        one.crashed = false;
        one.formation.emplace(one.id, addresses_[index_of(one)], addresses_);
    }
    void crash(Server& one) {
        one.formation.reset();
        one.answers.clear();
        one.crashed = !one.identity;
    }
    void lose_disk(Server& one) {
        one.id = draw_id();
        one.identity.reset();
        one.crashed = true;
        lost_a_disk_ = true;
    }

    // Requests another server's Hello, or handles its response.
    void talk(Server& one) {
        const auto other = below(servers_.size());
        const auto& address = addresses_[other];
        if (other == index_of(one)) return;
        const auto answer = one.answers.find(address);
        if (answer == one.answers.end()) {
            one.answers[address] = answer_of(servers_[other]);
            return;
        }
        if (answer->second) {
            one.formation->heard(address, *answer->second);
        } else {
            one.formation->lost(address);
        }
        one.answers.erase(answer);
        const auto decision = one.formation->decision();
        if (!decision) return;
        if (below(4) == 0) return crash(one);  // before it is on disk
        one.identity = decision;
        one.formation.reset();
        one.answers.clear();
    }

    std::optional<Hello> answer_of(const Server& asked) {
        if (asked.crashed || below(8) == 0) return {};
        auto hello = hello_of(number(asked.id), addresses_[index_of(asked)], addresses_);
        if (asked.identity) {
            hello.cluster = asked.identity->id;
            hello.members = hello.founders = asked.identity->founders;
        } else {
            hello.founders = asked.formation->seen();
        }
        return hello;
    }

    std::mt19937 random_;
    std::vector<std::string> addresses_;
    std::vector<Server> servers_;
    bool lost_a_disk_ = false;
};

// To run more of them: SEEDS=100000.
unsigned seeds() {
    const auto* const wanted = std::getenv("SEEDS");
    return wanted == nullptr ? 300U : static_cast<unsigned>(std::atoi(wanted));
}

TEST(Formation, random_failures_never_lead_to_two_clusters) {
    std::size_t with_losses = 0;
    for (unsigned seed = 1; seed <= seeds(); ++seed) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        Servers servers(seed % 2 == 0 ? 3 : 5, seed);
        for (int i = 0; i < 400; ++i) {
            servers.step(true);
            servers.check();
            ASSERT_FALSE(testing::Test::HasFatalFailure());
        }
        const auto is_settled = [&] {
            return servers.lost_a_disk() ? servers.others_wait_to_be_added()
                                         : servers.all_are_members();
        };
        for (int i = 0; i < 20'000 && !is_settled(); ++i) servers.step(false);
        servers.check();
        with_losses += servers.lost_a_disk() ? 1U : 0U;
        ASSERT_TRUE(is_settled());
    }
    EXPECT_GT(with_losses, 0U);
}

}  // namespace
}  // namespace coord
