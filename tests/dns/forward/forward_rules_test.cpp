#include "dns/forward/forward_rules.hpp"

#include "dns/wire/query.hpp"

#include <gtest/gtest.h>

#include <stdexcept>
#include <string>
#include <vector>

namespace dns {
namespace {

using RuleKind = ForwardRules::Kind;

constexpr auto nobody_is_own = [](const ServerAddress&) { return false; };

ServerAddress server(const std::string& text) { return parse_server(text).value(); }

QueryName query_name(const std::string& text) {
    QueryName read;
    EXPECT_TRUE(read_name(octets(parse_name(text).value()), 0, read));
    return read;
}

struct Rules {
    explicit Rules(agent::config::DnsForwardConfig config) : rules(config, {}, nobody_is_own) {}

    [[nodiscard]] RuleKind kind(const std::string& text, std::uint16_t type = rr::a) const {
        return rules.decide(query_name(text), type).kind;
    }
    // Returns the chosen servers as text.
    std::vector<std::string> servers(const std::string& text) {
        std::vector<std::string> found;
        const auto decision = rules.decide(query_name(text), rr::a);
        if (decision.route == nullptr) return found;
        for (const auto i : decision.route->servers) found.push_back(format(rules.servers()[i]));
        return found;
    }

    ForwardRules rules;
};

const agent::config::DnsForwardConfig at_public{.servers = {"192.0.2.53"}};
const agent::config::DnsForwardConfig at_private{.servers = {"10.0.0.53"}};

using Words = std::vector<std::string>;

TEST(ForwardRules, parse_server_addresses_with_and_without_a_port) {
    EXPECT_EQ(format(server("10.0.0.2")), "10.0.0.2:53");
    EXPECT_EQ(format(server("10.0.0.2:5353")), "10.0.0.2:5353");
    EXPECT_EQ(format(server("fd00::2")), "[fd00::2]:53");
    EXPECT_EQ(format(server("[fd00::2]:5353")), "[fd00::2]:5353");
    EXPECT_EQ(format(server("fe80::1%eth0")), "[fe80::1%eth0]:53");
    EXPECT_EQ(format(server("[fe80::1%eth0]:5353")), "[fe80::1%eth0]:5353");
    for (const auto* wrong : {"",
                              "ns.example",
                              "10.0.0.2:0",
                              "10.0.0.2:x",
                              "[fd00::2]",
                              "fe80::1%",
                              "fd00::2%eth0",
                              "10.0.0.2%eth0"}) {
        EXPECT_FALSE(parse_server(wrong)) << wrong;
    }
}

TEST(ForwardRules, read_the_servers_of_a_resolv_conf) {
    const auto servers = parse_resolv_conf("# comment\nnameserver 10.0.0.2\nsearch example\n"
                                           "nameserver\tfd00::2\nnameserver fe80::1%eth0\n"
                                           "nameserver\n;nameserver 10.0.0.3\n");

    EXPECT_EQ(servers,
              (std::vector{server("10.0.0.2"), server("fd00::2"), server("fe80::1%eth0")}));
}

TEST(ForwardRules, choose_the_servers_of_the_longest_matching_domain) {
    Rules rules({.servers = {"10.0.0.1"},
                 .domains = {{"corp.example", {"10.0.0.2"}},
                             {"a.corp.example", {"10.0.0.3", "10.0.0.4:5353"}}}});

    EXPECT_EQ(rules.servers("www.example"), Words{"10.0.0.1:53"});
    EXPECT_EQ(rules.servers("corp.example"), Words{"10.0.0.2:53"});
    EXPECT_EQ(rules.servers("x.B.Corp.Example"), Words{"10.0.0.2:53"});
    EXPECT_EQ(rules.servers("x.a.corp.example"), (Words{"10.0.0.3:53", "10.0.0.4:5353"}));
    EXPECT_EQ(rules.servers("xcorp.example"), Words{"10.0.0.1:53"});
}

TEST(ForwardRules, refuse_names_that_no_server_is_configured_for) {
    Rules rules({.domains = {{"corp.example", {"10.0.0.2"}}}});

    EXPECT_EQ(rules.kind("www.corp.example"), RuleKind::ask);
    EXPECT_EQ(rules.kind("www.example"), RuleKind::refuse);
}

TEST(ForwardRules, answer_special_names_locally) {
    for (const auto& config : {at_public, at_private}) {
        Rules rules(config);
        EXPECT_EQ(rules.kind("localhost"), RuleKind::localhost);
        EXPECT_EQ(rules.kind("www.localhost"), RuleKind::localhost);
        EXPECT_EQ(rules.kind("x.invalid"), RuleKind::no_such_name);
        EXPECT_EQ(rules.kind("printer.local"), RuleKind::no_such_name);
        EXPECT_EQ(rules.kind("x.onion"), RuleKind::no_such_name);
        EXPECT_EQ(rules.kind("_dns.resolver.arpa"), RuleKind::no_data);
        EXPECT_EQ(rules.kind("www.example"), RuleKind::ask);
    }
}

TEST(ForwardRules, send_local_names_only_to_private_servers) {
    Rules outside(at_public);
    Rules inside(at_private);
    for (const auto* text : {"printer",
                             "db.internal",
                             "nas.home.arpa",
                             "1.2.3.10.in-addr.arpa",
                             "10.in-addr.arpa",
                             "1.1.16.172.in-addr.arpa",
                             "1.1.31.172.in-addr.arpa",
                             "1.1.168.192.in-addr.arpa",
                             "1.1.127.100.in-addr.arpa",
                             "1.254.169.in-addr.arpa",
                             "1.0.0.127.in-addr.arpa",
                             "1.0.c.f.ip6.arpa",
                             "1.0.d.f.ip6.arpa",
                             "8.e.f.ip6.arpa",
                             "b.e.f.ip6.arpa"}) {
        EXPECT_EQ(outside.kind(text), RuleKind::no_such_name) << text;
        EXPECT_EQ(inside.kind(text), RuleKind::ask) << text;
    }
    for (const auto* text : {"1.1.15.172.in-addr.arpa",
                             "1.1.32.172.in-addr.arpa",
                             "1.1.128.100.in-addr.arpa",
                             "8.8.8.8.in-addr.arpa",
                             "c.e.f.ip6.arpa",
                             "e.f.ip6.arpa",
                             "."}) {
        EXPECT_EQ(outside.kind(text), RuleKind::ask) << text;
    }
    EXPECT_EQ(outside.kind("com", rr::ns), RuleKind::ask) << "validating resolvers query this";
}

TEST(ForwardRules, send_local_names_to_the_servers_configured_for_them) {
    Rules rules({.servers = {"192.0.2.53"},
                 .domains = {{"internal", {"192.0.2.54"}},
                             {"10.in-addr.arpa", {"192.0.2.54"}},
                             {"local", {"192.0.2.54"}},
                             {"printer", {"192.0.2.54"}}}});

    for (const auto* text : {"db.internal", "1.0.0.10.in-addr.arpa", "x.local", "printer"}) {
        EXPECT_EQ(rules.servers(text), Words{"192.0.2.54:53"}) << text;
    }
    EXPECT_EQ(rules.kind("scanner"), RuleKind::no_such_name);
}

TEST(ForwardRules, name_the_zone_that_denies_a_name) {
    constexpr std::uint16_t mx = 15;
    const ForwardRules rules(at_public, {}, nobody_is_own);
    const auto zone = [&](const std::string& text) {
        const auto of = query_name(text);
        return format_name(of.whole().subspan(rules.decide(of, mx).zone_at));
    };

    EXPECT_EQ(zone("a.b.invalid"), "invalid.");
    EXPECT_EQ(zone("localhost"), "localhost.") << "it exists";
    EXPECT_EQ(zone("_dns.resolver.arpa"), "resolver.arpa.");
    EXPECT_EQ(zone("1.0.0.10.in-addr.arpa"), "10.in-addr.arpa.");
    EXPECT_EQ(zone("10.in-addr.arpa"), ".") << "the SOA is that of a parent";
    EXPECT_EQ(zone("invalid"), ".");
    EXPECT_EQ(zone("printer"), ".");
}

TEST(ForwardRules, hide_private_addresses_in_answers_of_any_server) {
    const auto hides = [](const agent::config::DnsForwardConfig& config, const std::string& text) {
        const ForwardRules rules(config, {}, nobody_is_own);
        const auto decision = rules.decide(query_name(text), rr::a);
        return rules.hidden(query_name(text), *decision.route) != nullptr;
    };

    EXPECT_TRUE(hides(at_public, "www.example"));
    EXPECT_TRUE(hides(at_private, "www.example"));
    for (const auto* here : {"printer", "nas.home.arpa", "db.internal"}) {
        EXPECT_FALSE(hides(at_private, here)) << here;
    }
    auto allowing = at_public;
    allowing.rebind_allow = {"corp.example"};
    EXPECT_TRUE(hides(allowing, "www.example"));
    EXPECT_FALSE(hides(allowing, "www.corp.example"));
    auto named = at_public;
    named.domains = {{"corp.example", {"192.0.2.54"}}};
    EXPECT_FALSE(hides(named, "www.corp.example"));
}

TEST(ForwardRules, can_trust_the_servers_with_all_names_but_localhost) {
    auto config = at_public;
    config.rebind_allow = {"all"};
    const ForwardRules rules(config, {}, nobody_is_own);

    for (const auto* name : {"www.example", "db", "dc.ad.local", "vm.cloud.internal"}) {
        const auto decision = rules.decide(query_name(name), rr::a);
        ASSERT_EQ(decision.kind, ForwardRules::Kind::ask) << name;
        EXPECT_EQ(rules.hidden(query_name(name), *decision.route), nullptr) << name;
    }
    EXPECT_EQ(rules.decide(query_name("localhost"), rr::a).kind, ForwardRules::Kind::localhost);
}

TEST(ForwardRules, hide_every_form_of_private_address) {
    const ForwardRules rules(at_public, {}, nobody_is_own);
    const auto decision = rules.decide(query_name("www.example"), rr::a);
    const auto* hidden = rules.hidden(query_name("www.example"), *decision.route);

    ASSERT_NE(hidden, nullptr);
    for (const auto* text : {"10.0.0.1",
                             "127.0.0.1",
                             "192.168.1.1",
                             "172.16.0.1",
                             "169.254.1.1",
                             "0.0.0.0",
                             "::1",
                             "::",
                             "fd00::1",
                             "fe80::1",
                             "::ffff:10.0.0.1",
                             "64:ff9b::10.0.0.1",
                             "64:ff9b::172.31.255.255",
                             "64:ff9b::"}) {
        EXPECT_TRUE(contains(*hidden, *parse_ip(text))) << text;
    }
    for (const auto* text :
         {"8.8.8.8", "172.32.0.1", "2001:db8::1", "64:ff9b::8.8.8.8", "64:ff9b::172.32.0.1"}) {
        EXPECT_FALSE(contains(*hidden, *parse_ip(text))) << text;
    }
}

// Like dnsmasq's option with the same name: mail blocklists answer with loopback addresses.
TEST(ForwardRules, can_allow_loopback_addresses_for_all_names) {
    auto config = at_private;
    config.rebind_localhost_ok = true;
    const ForwardRules rules(config, {}, nobody_is_own);
    const auto decision = rules.decide(query_name("www.example"), rr::a);
    const auto* hidden = rules.hidden(query_name("www.example"), *decision.route);

    ASSERT_NE(hidden, nullptr);
    for (const auto* text : {"127.0.0.2", "::1"}) {
        EXPECT_FALSE(contains(*hidden, *parse_ip(text))) << text;
    }
    for (const auto* text : {"10.0.0.1", "::", "0.0.0.0"}) {
        EXPECT_TRUE(contains(*hidden, *parse_ip(text))) << text;
    }
}

TEST(ForwardRules, never_forward_to_this_agent) {
    const auto is_own = [](const ServerAddress& one) { return one == server("127.0.0.1:5353"); };

    EXPECT_THROW(ForwardRules({.servers = {"127.0.0.1:5353"}}, {}, is_own), std::runtime_error);
    EXPECT_THROW(
        ForwardRules(
            {.servers = {"10.0.0.1"}, .domains = {{"a.example", {"127.0.0.1:5353"}}}}, {}, is_own),
        std::runtime_error);
    EXPECT_THROW(ForwardRules({}, {server("127.0.0.1:5353")}, is_own), std::runtime_error);
    const ForwardRules rules({}, {server("127.0.0.1:5353"), server("10.0.0.2")}, is_own);
    EXPECT_EQ(rules.servers(), std::vector{server("10.0.0.2")});
}

}  // namespace
}  // namespace dns
