#include "agent/status/overview/advice.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

bool keeps_advice(const std::string& next, const Terminal& terminal, const Core& core) {
    Overview overview;
    overview.core = core;
    overview.soon = {{.subject = Subject::host, .name = "host2", .host = "host2", .next = next}};
    fit_advice(terminal, overview);
    return overview.soon.front().next == next;
}

TEST(Advice, only_servers_are_told_to_list_the_servers) {
    EXPECT_TRUE(keeps_advice("roster servers", {.has_server = true}, {}));
    EXPECT_FALSE(keeps_advice("roster servers", {}, {.is_reachable = true}));
}

TEST(Advice, a_service_without_instances_is_looked_up_in_the_journal) {
    Overview overview;
    overview.wrong = {{.name = "web", .all = 1, .next = "roster services web"},
                      {.name = "-db", .next = "roster services -- -db"}};

    fit_advice({}, overview);

    EXPECT_EQ(overview.wrong[0].next, "roster services web");
    EXPECT_EQ(overview.wrong[1].next, "roster journal -- -db");
}

TEST(Advice, a_command_that_cannot_run_here_is_advised_for_another_host) {
    Overview overview;
    overview.wrong = {
        {.subject = Subject::host, .name = "b", .host = "b", .next = "roster members b"},
        {.subject = Subject::core, .name = "core", .next = "roster servers"},
        {.subject = Subject::host, .name = "a", .next = "roster services web"}};

    fit_advice({.host = "a"}, overview);

    EXPECT_EQ(overview.wrong[0].elsewhere, "on b: roster status");
    EXPECT_EQ(overview.wrong[1].elsewhere, "on a server: roster servers");
    EXPECT_EQ(overview.wrong[2].next, "roster services web");
}

TEST(Advice, another_host_can_be_asked_only_with_an_authority_and_writes) {
    const std::string ask = "roster members host2";
    EXPECT_TRUE(keeps_advice(ask, {.host = "host2"}, {}));
    EXPECT_TRUE(keeps_advice(ask, {.asks_hosts = true}, {.is_reachable = true}));
    EXPECT_FALSE(keeps_advice(ask, {.host = "host1"}, {.is_reachable = true}));
    EXPECT_FALSE(
        keeps_advice(ask, {.asks_hosts = true}, {.is_reachable = true, .refuses_writes = true}));
}

TEST(Advice, an_agent_without_a_list_of_hosts_can_only_show_its_own) {
    EXPECT_FALSE(keeps_advice("roster members", {.host = "host1", .lists_hosts = false}, {}));
    EXPECT_TRUE(keeps_advice("roster members host2", {.host = "host2", .lists_hosts = false}, {}));
}

TEST(Advice, a_drain_cannot_be_ended_without_the_core) {
    EXPECT_TRUE(keeps_advice("roster undrain --node host2", {}, {.is_reachable = true}));
    EXPECT_FALSE(keeps_advice("roster undrain --node host2", {}, {}));
}

}  // namespace
}  // namespace agent::overview
