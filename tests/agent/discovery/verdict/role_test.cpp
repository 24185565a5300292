#include "agent/discovery/verdict/role.hpp"

#include "agent/base/model/tag_check.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace agent::verdict {
namespace {

// An instance "db" on each host. The role is that of the one on host "b".
class RoleTest : public testing::Test {
protected:
    enum class Is : std::uint8_t { replica, primary, waiting, failing_primary };
    struct On {
        std::string host;
        Is state;
    };

    static catalog::InstanceView make_instance(const On& on) {
        InstanceRecord record;
        record.service.id = record.service.name = "db";
        record.node = on.host;
        auto& [check, status] = record.checks.emplace_back();
        check.tag = "Primary";
        status =
            shown_status(check, {on.state == Is::replica ? Health::critical : Health::passing, ""});
        if (on.state != Is::waiting) apply_tag_checks(record.checks, record.service.tags);
        catalog::InstanceView instance{PackedRecord(record)};
        instance.set(catalog::Reason::failed, on.state == Is::failing_primary);
        return instance;
    }
    // Returns whether the tag is withheld.
    bool see(const std::vector<On>& hosts) {
        std::vector<catalog::InstanceView> all;
        all.reserve(hosts.size());
        for (const auto& on : hosts) all.push_back(make_instance(on));
        review(role, all, "b", session, now);
        return role.is_withheld;
    }
    void come_back_replaced() {
        see({{"b", Is::primary}, {"c", Is::replica}});
        session = "second";
        EXPECT_TRUE(see({{"b", Is::waiting}, {"c", Is::primary}}));
    }

    Role role{{"db", "db", "primary"}};
    std::string session = "first";
    Role::Time now;
};

TEST_F(RoleTest, names_the_successor_only_while_the_check_passes) {
    come_back_replaced();
    EXPECT_EQ(role.holder, "db on c");
    EXPECT_TRUE(see({{"b", Is::replica}, {"c", Is::primary}}));
    EXPECT_EQ(role.holder, "");
}

TEST_F(RoleTest, is_replaced_while_its_program_still_starts) {
    see({{"b", Is::primary}, {"c", Is::replica}});
    session = "second";
    EXPECT_FALSE(see({{"b", Is::replica}, {"c", Is::replica}}));
    EXPECT_TRUE(see({{"b", Is::replica}, {"c", Is::primary}}));
}

TEST_F(RoleTest, awaits_a_replica_that_is_absent_or_claims_the_role) {
    see({{"a", Is::waiting}, {"b", Is::primary}, {"c", Is::replica}});
    const auto awaits = [this](const On& other) {
        return awaits_replica(role.record,
                              std::vector{make_instance({"b", Is::waiting}), make_instance(other)});
    };

    EXPECT_TRUE(awaits({"d", Is::replica}));
    EXPECT_TRUE(awaits({"c", Is::waiting}));
    EXPECT_FALSE(awaits({"c", Is::replica}));
    EXPECT_FALSE(awaits({"c", Is::primary}));
}

TEST_F(RoleTest, is_replaced_while_it_is_not_registered) {
    see({{"b", Is::primary}, {"c", Is::replica}});
    EXPECT_TRUE(see({{"c", Is::primary}}));
}

TEST_F(RoleTest, is_not_replaced_by_a_second_primary_that_it_has_seen_come) {
    see({{"b", Is::primary}, {"c", Is::replica}});
    EXPECT_FALSE(see({{"b", Is::primary}, {"c", Is::primary}}));
    session = "second";
    EXPECT_FALSE(see({{"b", Is::primary}, {"c", Is::primary}}));
}

TEST_F(RoleTest, only_the_first_of_two_replaced_instances_takes_the_role) {
    come_back_replaced();
    EXPECT_TRUE(see({{"a", Is::waiting}, {"b", Is::waiting}}));
    EXPECT_FALSE(see({{"b", Is::waiting}, {"c", Is::waiting}}));
    EXPECT_FALSE(see({{"a", Is::waiting}, {"b", Is::primary}}));
}

TEST_F(RoleTest, stays_replaced_while_it_waits_or_stands_in) {
    come_back_replaced();
    now += 2 * role_settles_in;
    EXPECT_FALSE(see({{"b", Is::primary}, {"c", Is::failing_primary}}));
    now += 2 * role_settles_in;
    EXPECT_FALSE(see({{"a", Is::replica}, {"b", Is::primary}}));
    now += 2 * role_settles_in;
    EXPECT_FALSE(see({{"b", Is::primary}, {"c", Is::waiting}}));
    EXPECT_TRUE(see({{"b", Is::primary}, {"c", Is::primary}}));
}

TEST_F(RoleTest, is_not_replaced_by_a_stale_primary_that_has_stood_in) {
    see({{"a", Is::waiting}, {"b", Is::primary}});
    session = "second";
    EXPECT_FALSE(see({{"a", Is::primary}, {"b", Is::waiting}}));
    EXPECT_FALSE(see({{"a", Is::primary}, {"b", Is::primary}}));

    see({{"a", Is::replica}, {"b", Is::primary}});
    session = "third";
    EXPECT_TRUE(see({{"a", Is::primary}, {"b", Is::waiting}}));
}

TEST_F(RoleTest, counts_as_any_other_primary_a_while_after_its_successor_was_demoted) {
    come_back_replaced();
    EXPECT_FALSE(see({{"b", Is::primary}, {"c", Is::replica}}));
    now += role_settles_in;
    see({{"b", Is::primary}, {"c", Is::replica}});
    EXPECT_FALSE(see({{"b", Is::primary}, {"c", Is::primary}}));
}

TEST_F(RoleTest, keeps_the_role_to_which_it_is_promoted_as_a_replica) {
    come_back_replaced();
    EXPECT_TRUE(see({{"b", Is::replica}, {"c", Is::primary}}));
    EXPECT_TRUE(see({{"b", Is::waiting}, {"c", Is::primary}}));
    now += role_settles_in / 2;
    EXPECT_FALSE(see({{"b", Is::waiting}}));
    EXPECT_FALSE(see({{"b", Is::primary}}));
    EXPECT_FALSE(see({{"b", Is::primary}, {"c", Is::primary}}));
}

TEST_F(RoleTest, is_not_promoted_by_a_restart_beside_its_successor) {
    using std::chrono::seconds;
    come_back_replaced();
    for (const auto& [start, later] :
         {std::pair(seconds(1), seconds(0)), {seconds(300), seconds(60)}}) {
        see({{"b", Is::failing_primary}, {"c", Is::primary}});
        see({{"b", Is::replica}, {"c", Is::primary}});
        now += start;
        see({{"b", Is::waiting}, {"c", Is::primary}});
        now += later;
        EXPECT_FALSE(see({{"b", Is::primary}, {"c", Is::failing_primary}}));
        EXPECT_TRUE(see({{"b", Is::primary}, {"c", Is::primary}}));
    }
}

TEST_F(RoleTest, counts_as_any_other_replica_a_while_after_its_demotion) {
    come_back_replaced();
    EXPECT_TRUE(see({{"b", Is::replica}, {"c", Is::primary}}));
    now += role_settles_in;
    EXPECT_FALSE(see({{"b", Is::replica}, {"c", Is::primary}}));
    EXPECT_TRUE(role.record.is_blank());
}

TEST_F(RoleTest, is_replaced_while_it_fails) {
    see({{"b", Is::primary}, {"c", Is::replica}});
    see({{"b", Is::failing_primary}, {"c", Is::waiting}});
    EXPECT_TRUE(see({{"b", Is::failing_primary}, {"c", Is::primary}}));
}

}  // namespace
}  // namespace agent::verdict
