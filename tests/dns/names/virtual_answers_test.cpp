#include "dns/names/virtual_answers.hpp"

#include "tests/support/dns_face.hpp"
#include "tests/support/dns_updates.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace dns {
namespace {

class VirtualAnswersTest : public testing::Test {
protected:
    using Lines = std::vector<std::string>;

    VirtualAnswersTest() {
        face.publish({});
        face.virtuals.apply({{{"web", {}, 0xC612'0001}}});
    }

    support::DnsReply ask(const std::string& name, unsigned type = rr::a) {
        return face.ask(name + ".roster.internal", type);
    }
    // Whether the query waits for the agent thread.
    bool is_held(const std::string& name) {
        face.send(support::question(name + ".roster.internal", rr::a));
        return face.last.has_gap;
    }
    void update(const std::string& name, agent::dns_updates::DynamicRecord record) {
        agent::dns_updates::DynamicPublication step;
        const agent::dns_updates::DynamicName entry{name, {std::move(record)}};
        step.changes = {{nullptr, std::make_shared<const agent::dns_updates::DynamicName>(entry)}};
        face.compiler.apply(step);
    }

    support::DnsFace face{{.has_virtual_names = true}};
};

TEST_F(VirtualAnswersTest, the_name_has_one_address_and_nothing_else) {
    EXPECT_EQ(ask("WEB.virtual").data(), Lines{"198.18.0.1"});
    EXPECT_EQ(ask("web.virtual.dc1").answers.at(0).ttl, 60U);
    for (const auto& reply :
         {ask("web.virtual", rr::aaaa), ask("web.virtual", rr::srv), ask("virtual")}) {
        EXPECT_EQ(reply.rcode, support::number(Rcode::no_error));
        EXPECT_TRUE(reply.answers.empty());
    }
    EXPECT_EQ(ask("a.b.web.virtual").rcode, support::number(Rcode::name_error));
}

TEST_F(VirtualAnswersTest, a_query_for_a_missing_name_waits) {
    EXPECT_FALSE(is_held("web.virtual"));
    face.virtuals.apply({{{"web", 0xC612'0001, {}}}});
    EXPECT_TRUE(is_held("web.virtual"));
}

TEST_F(VirtualAnswersTest, an_updated_name_and_its_own_wildcard_win_but_not_that_of_the_domain) {
    update("*", {rr::a, 60, support::address(7)});
    EXPECT_EQ(ask("web.virtual").data(), Lines{"198.18.0.1"});
    EXPECT_EQ(face.virtuals.address_of("Web"), 0xC612'0001);

    update("web.virtual", {rr::a, 60, support::address(9)});
    EXPECT_NE(ask("web.virtual").data(), Lines{"198.18.0.1"});
    EXPECT_FALSE(face.virtuals.address_of("web"));

    update("*.virtual", {rr::a, 60, support::address(9)});
    EXPECT_EQ(ask("db.virtual").data(), ask("web.virtual").data());
}

TEST_F(VirtualAnswersTest, updates_do_not_see_the_name) {
    face.udp.has_virtual_names = false;

    EXPECT_EQ(ask("web.virtual").rcode, support::number(Rcode::name_error));
}

TEST_F(VirtualAnswersTest, only_this_host_and_the_bridges_of_containers_are_here) {
    face.virtuals.set_interfaces({{"192.0.2.1", 24, "br0"},
                                  {"172.17.0.1", 16, "docker0"},
                                  {"172.18.0.1", 16, "br-0123456789ab"},
                                  {"10.89.0.1", 24, "podman1"},
                                  {"fe80::1", 64, "docker0"}},
                                 100);

    for (const auto* client : {"192.0.2.1", "172.17.0.2", "172.18.3.4", "10.89.0.9"})
        EXPECT_TRUE(face.virtuals.is_here(parse_ip(client).value())) << client;
    for (const auto* client : {"192.0.2.2", "10.89.1.9", "fe80::2"})
        EXPECT_FALSE(face.virtuals.is_here(parse_ip(client).value())) << client;
}

TEST_F(VirtualAnswersTest, a_container_is_answered_at_once_only_while_its_bridge_is_known) {
    face.udp.loopback = false;
    face.client = {parse_ip("192.0.2.2").value(), 100};
    EXPECT_TRUE(is_held("web.virtual"));

    face.virtuals.set_interfaces({{"192.0.2.1", 24, "docker0"}}, 100);
    EXPECT_EQ(ask("web.virtual").data(), Lines{"198.18.0.1"});

    face.client.now = 106;
    EXPECT_TRUE(is_held("web.virtual"));
}

}  // namespace
}  // namespace dns
