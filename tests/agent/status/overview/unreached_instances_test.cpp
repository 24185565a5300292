#include "agent/status/overview/unreached_instances.hpp"

#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/status/overview/overview.hpp"
#include "agent/status/overview/picture.hpp"
#include "agent/status/overview/service_sum.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace agent::overview {
namespace {

Problem unreached(const std::string& service, std::int64_t since_ms = 5) {
    return {.name = is_not_reached,
            .text = "it cannot reach web on host7",
            .about = "host7",
            .service = service,
            .next = "roster services web",
            .since_ms = since_ms};
}

TEST(UnreachedInstances, many_clients_have_one_line_until_the_last_one_recovers) {
    UnreachedInstances all;
    all.put("a", {unreached("web", 9)});
    all.put("b", {unreached("WEB", 3), {.name = "disk_full"}});

    const auto lines = all.find("web", {}, "");
    ASSERT_EQ(lines.size(), 1U);
    EXPECT_EQ(lines[0].host, "host7");
    EXPECT_EQ(lines[0].since_ms, 3);
    EXPECT_TRUE(lines[0].why.starts_with("a and b "));

    all.put("b", {});
    EXPECT_EQ(all.find("web", {}, "").at(0).why, unreached("web").text);
    all.put("a", {});
    EXPECT_TRUE(all.services().empty());
}

TEST(UnreachedInstances, the_advice_leads_to_the_host_of_a_client) {
    UnreachedInstances all;
    all.put("a", {unreached("web")});
    all.put("b", {unreached("web")});

    EXPECT_EQ(all.find("web", {}, "b").at(0).next, "roster services web");
    EXPECT_EQ(all.find("web", {}, "b").at(0).elsewhere, "");
    EXPECT_EQ(all.find("web", {}, "c").at(0).elsewhere, "on a: roster services web");
    EXPECT_NE(all.find("web", {.is_here = false}, "b").at(0).elsewhere, "");
}

TEST(UnreachedInstances, a_line_names_nothing_that_is_hidden_from_the_reader) {
    UnreachedInstances all;
    all.put("a", {unreached(""), unreached("web")});

    EXPECT_TRUE(all.find("web", {.sees_service = [](auto) { return false; }}, "a").empty());
    EXPECT_TRUE(all.find("web", {.sees_host = [](auto) { return false; }}, "a").empty());
    const auto line =
        all.find("",
                 {.sees_host = [](auto name) { return name == "a"; }, .sees_all_services = false},
                 "a")
            .at(0);
    const auto shown = line.name + line.host + line.about + line.why + line.next + line.elsewhere;
    EXPECT_EQ(shown.find("web"), std::string::npos);
    EXPECT_EQ(shown.find("host7"), std::string::npos);
}

TEST(UnreachedInstances, their_service_is_not_well_and_they_do_not_count_as_serving) {
    NodeRecord client;
    client.problems = {unreached("web")};
    auto step = support::publication(5);
    step.nodes = {{.after = support::make_node("a", "", client)},
                  {.after = support::make_node("b", "", client)}};
    step.services = {{.after = support::make_service("web",
                                                     {{.node = support::make_node("host6", "")},
                                                      {.node = support::make_node("host7", "")}})}};
    Picture picture({});
    picture.apply(step);

    const auto overview = picture.look();
    ASSERT_EQ(overview.wrong.size(), 1U);
    EXPECT_EQ(overview.wrong[0].serving, 1U);
    EXPECT_EQ(overview.trouble, 1U);
    EXPECT_FALSE(picture.is_well("web"));
    EXPECT_EQ(picture.find("web").value().level, Level::trouble);
    EXPECT_EQ(picture.find("web").value().serving, 1U);

    step = support::publication(6);
    step.nodes = {support::gone_node("a")};
    picture.apply(step);
    picture.apply(OwnState{.node = "b"});
    EXPECT_TRUE(picture.look().is_well());
}

}  // namespace
}  // namespace agent::overview
