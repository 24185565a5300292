#include "agent/cluster/rights/znode_rules.hpp"

#include "agent/cluster/rights/permissions.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace agent::rights {
namespace {

using coord::Ruling;
using coord::ZnodeUse;
using Kind = ZnodeUse::Kind;

CoreClient agent_of(std::string node) { return {std::move(node), false, {}}; }

CoreClient user(std::uint32_t number) {
    host::Caller caller;
    caller.user = number;
    caller.place.emplace();
    return {{}, false, Permissions(config::AccessControl::on, {}, 990).of(caller)};
}

CoreClient another_host() {
    host::Caller caller;
    caller.address = "10.0.0.9";
    return {{}, false, Permissions(config::AccessControl::on, {}, 990).of(caller)};
}

// The initials of what is allowed, of read, create, write, remove and administer.
std::string allowed(const CoreClient& client, std::string_view path) {
    std::string all;
    for (const auto& [kind, letter] : {std::pair{Kind::read, 'r'},
                                       {Kind::create, 'c'},
                                       {Kind::write, 'w'},
                                       {Kind::remove, 'd'},
                                       {Kind::administer, 'a'}}) {
        if (judge(client, {kind, path}).is_allowed) all += letter;
    }
    return all;
}

TEST(ZnodeRules, a_server_ends_the_persistent_permits_of_another_host) {
    const CoreClient server{"host1", true, {}};

    EXPECT_EQ(allowed(server, "/roster/repairs/host2"), "rwd");
    EXPECT_TRUE(judge(server, {Kind::write, "/roster/repairs/host2"}).spares_ephemerals);
    EXPECT_TRUE(judge(server, {Kind::remove, "/roster/repairs/host2"}).spares_ephemerals);
    EXPECT_EQ(allowed(agent_of("host1"), "/roster/repairs/host2"), "r");
}

TEST(ZnodeRules, an_agent_writes_what_is_of_its_node_and_what_all_agents_share) {
    const auto agent = agent_of("host 1");

    for (const auto* own : {"/roster/nodes/host%201",
                            "/roster/stats/host%201",
                            "/roster/sinks/host%201",
                            "/roster/witnesses/host%201",
                            "/roster/suspects/host%201",
                            "/roster/namesakes/1a@host%201",
                            "/roster/clock/host2",
                            "/services/web/1@host%201",
                            "/services/web/a@b@host%201",
                            "/services/web",
                            "/services",
                            "/roster/kv/app",
                            "/roster/dns/a",
                            "/roster/drained/host2",
                            "/roster/master/n-1"})
        EXPECT_EQ(allowed(agent, own), "rcwd") << own;
    EXPECT_EQ(allowed(agent, "/roster/locks/backup"), "rcwd");
    EXPECT_EQ(allowed(agent, "/roster/authority/x/keys/y"), "r") << "ACLs hide it";
    for (const auto* other : {"/roster/stats/host2",
                              "/roster/sinks/host2",
                              "/roster/witnesses/host2",
                              "/roster/suspects/host2",
                              "/roster/namesakes/1a@host2",
                              "/roster/checkers/host2",
                              "/roster/failures/host2"})
        EXPECT_EQ(allowed(agent, other), "r") << other;
}

TEST(ZnodeRules, an_agent_writes_for_hosts_without_an_agent_only) {
    const HostNames hosts{"host%201", "host%202"};
    auto agent = agent_of("host 1");
    agent.hosts = &hosts;

    EXPECT_EQ(allowed(agent, "/services/web/1@host%201"), "rcwd");
    EXPECT_EQ(allowed(agent, "/services/web/1@router"), "rcwd");
    EXPECT_EQ(allowed(agent, "/roster/nodes/router"), "rcwd");
    for (const auto* foreign : {"/services/web/1@host%202", "/roster/nodes/host%202"}) {
        EXPECT_EQ(allowed(agent, foreign), "rd") << foreign;
        EXPECT_TRUE(judge(agent, {Kind::remove, foreign}).spares_ephemerals) << foreign;
    }
}

TEST(ZnodeRules, only_agents_of_servers_write_tokens_and_ask_hosts) {
    auto server = agent_of("host1");
    server.is_server = true;

    for (const auto* path : {"/roster/acl/token-x",
                             "/roster/asks/host1",
                             "/roster/deadlines/elapsed",
                             "/roster/findings/silent-host1"}) {
        EXPECT_EQ(allowed(server, path), "rcwd") << path;
        EXPECT_EQ(allowed(agent_of("host1"), path), "r") << path;
    }
}

TEST(ZnodeRules, an_agent_writes_notes_in_the_name_of_its_own_host_only) {
    auto agent = agent_of("host 1");

    EXPECT_EQ(allowed(agent, "/roster/journal"), "rcwd");
    EXPECT_EQ(allowed(agent, "/roster/journal/host%201-0000000000"), "rcd") << "and changes none";
    EXPECT_EQ(allowed(agent, "/roster/journal/host2-0000000000"), "r");
    EXPECT_EQ(allowed(agent, "/roster/journal/host%201"), "r");
    agent.is_server = true;
    EXPECT_EQ(allowed(agent, "/roster/journal/host2-0000000000"), "rd") << "it removes old ones";
    EXPECT_EQ(allowed(user(1000), "/roster/journal/host2-0000000000"), "");
}

TEST(ZnodeRules, nobody_else_closes_the_top_of_the_tree) {
    for (const auto* top : {"/", "/zookeeper", "/zookeeper/quota"}) {
        EXPECT_FALSE(judge(user(1000), {Kind::administer, top}).is_allowed) << top;
        EXPECT_FALSE(judge(agent_of("host1"), {Kind::administer, top}).is_allowed) << top;
        EXPECT_TRUE(judge(user(0), {Kind::administer, top}).is_allowed) << top;
    }
}

TEST(ZnodeRules, no_ephemeral_znode_takes_the_place_of_a_service_or_of_all_locks) {
    for (const auto& client : {agent_of("host1"), user(1000)}) {
        for (const auto* path : {"/services", "/services/web", "/roster", "/roster/locks"}) {
            EXPECT_FALSE(judge(client, {Kind::create, path, true}).is_allowed) << path;
            EXPECT_TRUE(judge(client, {Kind::create, path}).is_allowed) << path;
        }
        EXPECT_TRUE(judge(client, {Kind::create, "/roster/locks/a", true}).is_allowed);
    }
}

TEST(ZnodeRules, an_agent_writes_for_nodes_without_one_and_spares_what_lives) {
    const auto agent = agent_of("host1");

    for (const auto* path : {"/roster/nodes/router", "/services/web/1@router"}) {
        EXPECT_FALSE(judge(agent, {Kind::create, path, true}).is_allowed) << path;
        EXPECT_TRUE(judge(agent, {Kind::create, path}).is_allowed) << path;
        EXPECT_TRUE(judge(agent, {Kind::write, path}).spares_ephemerals) << path;
        EXPECT_EQ(judge(agent, {Kind::remove, path}), (Ruling{true, true, true})) << path;
    }
    EXPECT_FALSE(judge(agent, {Kind::write, "/services/web/1@host1"}).spares_ephemerals);
}

TEST(ZnodeRules, an_acl_must_not_keep_agents_out) {
    for (const auto& client : {agent_of("host1"), user(1000)}) {
        for (const auto* path : {"/services", "/services/web", "/roster", "/roster/locks"})
            EXPECT_FALSE(judge(client, {Kind::create, path, false, false}).is_allowed) << path;
        const auto* instance = "/services/web/its-own";
        EXPECT_FALSE(judge(client, {Kind::create, instance, false, false}).is_allowed);
        EXPECT_TRUE(judge(client, {Kind::create, instance, true, false}).is_allowed);
        EXPECT_FALSE(judge(client, {Kind::create, "/roster/locks/a", true, false}).is_allowed);
    }
}

TEST(ZnodeRules, others_of_this_host_use_locks_and_open_instances) {
    const auto other = user(1000);

    for (const auto* open : {"/roster/locks/backup",
                             "/roster/queues/jobs/entry-1",
                             "/roster/barriers/start",
                             "/services/web",
                             "/services/web/5f3c"})
        EXPECT_EQ(allowed(other, open), "rcwd") << open;
    for (const auto* foreign : {"/kafka", "/rosters"})
        EXPECT_EQ(allowed(other, foreign), "rcwda") << foreign;
    for (const auto* common : {"/services", "/roster", "/roster/locks"})
        EXPECT_EQ(allowed(other, common), "rcd") << common;
    for (const auto* told : {"/roster/nodes/host1",
                             "/services/web/1@host1",
                             "/services/web/1@host1/below",
                             "/services/consul",
                             "/services/Consul/5f3c",
                             "/roster/dns/a",
                             "/roster/drained/host1",
                             "/roster/master",
                             "/roster/anything-new"})
        EXPECT_EQ(allowed(other, told), "r") << told;
    for (const auto* hidden : {"/roster/kv",
                               "/roster/kv/app",
                               "/roster/consul/sessions/x",
                               "/roster/renewals",
                               "/roster/acl/tokens"})
        EXPECT_EQ(allowed(other, hidden), "") << hidden;
    EXPECT_TRUE(judge(other, {Kind::remove, "/services/web/5f3c"}).guards_removal);
    EXPECT_FALSE(judge(other, {Kind::remove, "/kafka"}).guards_removal);
}

TEST(ZnodeRules, nobody_else_limits_rosters_znodes_by_a_quota) {
    const auto* path = "/zookeeper/quota/roster/kv/zookeeper_limits";

    EXPECT_EQ(allowed(user(1000), path), "r");
    EXPECT_EQ(allowed(agent_of("host1"), path), "r");
    EXPECT_EQ(allowed(user(0), path), "rcwda");
    EXPECT_EQ(allowed(user(1000), "/zookeeper/quota/kafka/zookeeper_limits"), "rcwda");
}

TEST(ZnodeRules, who_operates_does_everything_and_a_strange_host_nothing) {
    for (const auto* path : {"/roster/kv/app", "/services/web/1@host1", "/roster/nodes/host1"}) {
        EXPECT_EQ(allowed(user(0), path), "rcwda") << path;
        EXPECT_EQ(allowed(user(990), path), "rcwda") << path;
        EXPECT_EQ(allowed(another_host(), path), "") << path;
    }
    EXPECT_EQ(allowed(another_host(), "/services/web"), "");
    EXPECT_EQ(allowed(another_host(), "/roster/locks/backup"), "");
    EXPECT_EQ(allowed(another_host(), "/kafka"), "rcwda");
}

TEST(ZnodeRules, only_servers_write_sets_of_files_and_a_host_only_its_own_report) {
    const auto agent = agent_of("host1");
    const CoreClient server{"host2", true, {}};

    for (const auto* path : {"/roster/files", "/roster/files/web", "/roster/files/web/history/7"}) {
        EXPECT_EQ(allowed(agent, path), "r") << path;
        EXPECT_EQ(allowed(server, path), "rcwd") << path;
        EXPECT_EQ(allowed(user(1000), path), "") << path;
    }
    EXPECT_EQ(allowed(agent, "/roster/placed/host1"), "rcwd");
    EXPECT_EQ(allowed(agent, "/roster/placed/host3"), "r");
}

TEST(ZnodeRules, only_servers_write_orders_and_a_host_only_reports_on_its_own_turns) {
    const auto agent = agent_of("host1");
    const CoreClient server{"host2", true, {}};

    for (const auto* path :
         {"/roster/orders", "/roster/orders/7", "/roster/turns/host3", "/roster/turns/host3/7"}) {
        EXPECT_EQ(allowed(agent, path), "r") << path;
        EXPECT_EQ(allowed(server, path), "rcwd") << path;
        EXPECT_EQ(allowed(user(1000), path), "") << path;
    }
    EXPECT_EQ(allowed(agent, "/roster/turns"), "r");
    EXPECT_EQ(allowed(agent, "/roster/turns/host1"), "rcw");
    EXPECT_EQ(allowed(agent, "/roster/turns/host1/7"), "rw");
    EXPECT_EQ(allowed(user(1000), "/roster/progress/import"), "rcwd");
}

}  // namespace
}  // namespace agent::rights
