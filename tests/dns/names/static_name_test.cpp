#include "dns/names/static_name.hpp"

#include "tests/support/dns_face.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stdexcept>
#include <string>
#include <vector>

namespace dns {
namespace {

using Lines = std::vector<std::string>;

class StaticNames : public testing::Test {
protected:
    void add(const agent::config::DnsRecordConfig& record) {
        auto made = compile(record, face.grammar, std::chrono::seconds(7));
        face.table.put(Space::forward, made.key, std::move(made.answers));
        face.publish({support::make_service("web", {{host1}})}, {host1});
    }
    std::string fault(const agent::config::DnsRecordConfig& record) {
        try {
            compile(record, face.grammar, std::chrono::seconds(7));
        } catch (const std::runtime_error& error) {
            return error.what();
        }
        return {};
    }

    support::DnsFace face;
    std::shared_ptr<const agent::catalog::NodeView> host1 = support::make_node("host1", "10.0.0.1");
};

TEST_F(StaticNames, have_addresses_texts_and_a_ttl) {
    add({.name = "Printer.office",
         .addresses = {"10.0.0.9", "fd00::9"},
         .texts = {"rack=7"},
         .ttl = std::chrono::seconds(60)});

    const auto reply = face.ask("printer.OFFICE.roster.internal", rr::a);
    EXPECT_EQ(reply.data(), Lines{"10.0.0.9"});
    EXPECT_EQ(reply.answers.at(0).ttl, 60U);
    EXPECT_EQ(face.ask("printer.office.roster.internal", rr::aaaa).data(),
              Lines{"fd00:0:0:0:0:0:0:9"});
    EXPECT_EQ(face.ask("printer.office.roster.internal", rr::txt).data(), Lines{"rack=7"});
    EXPECT_EQ(face.ask("office.roster.internal", rr::a).rcode, 0U);
    EXPECT_EQ(face.ask("x.office.roster.internal", rr::a).rcode, 3U);
}

TEST_F(StaticNames, can_be_aliases_which_are_followed_within_the_domain) {
    add({.name = "www", .cname = "web.service"});
    add({.name = "out", .cname = "example.com."});

    const auto address = face.ask("www.roster.internal", rr::a);
    EXPECT_EQ(address.data(), (Lines{"10.0.0.1", "web.service.roster.internal."}));
    EXPECT_EQ(address.answers.at(0).ttl, 7U);
    EXPECT_EQ(face.ask("www.roster.internal", rr::srv).data(),
              (Lines{"1 1 8080 host1.node.dc1.roster.internal.", "web.service.roster.internal."}));
    EXPECT_EQ(face.ask("www.roster.internal", rr::cname).data(),
              Lines{"web.service.roster.internal."});
    EXPECT_EQ(face.ask("out.roster.internal", rr::txt).data(), Lines{"example.com."});
}

TEST_F(StaticNames, are_rejected_if_the_name_is_invalid_or_reserved) {
    for (const auto* name : {"web.service",
                             "service",
                             "x.node",
                             "0a000001.addr",
                             "ns",
                             "_web._tcp",
                             "printer._ipp._tcp",
                             "b._dns-sd._udp",
                             "dc1",
                             "x.node.dc1",
                             "example.com.",
                             "roster.internal.",
                             "a..b",
                             ""}) {
        EXPECT_NE(fault({.name = name, .addresses = {"10.0.0.9"}}), "") << name;
    }
    EXPECT_EQ(fault({.name = "ns.office", .addresses = {"10.0.0.9"}}), "");
    EXPECT_EQ(fault({.name = "full.roster.internal.", .addresses = {"10.0.0.9"}}), "");
}

TEST_F(StaticNames, can_have_other_records_below_the_datacenter) {
    add({.name = "www", .addresses = {"10.0.0.7"}});
    add({.name = "_acme-challenge.www.dc1", .texts = {"proof"}});
    add({.name = "db", .addresses = {"10.0.0.7"}});
    add({.name = "db.dc1", .addresses = {"10.0.0.8"}});
    add({.name = "*.apps.dc1", .addresses = {"10.0.0.9"}});

    EXPECT_EQ(face.ask("www.dc1.roster.internal", rr::a).data(), Lines{"10.0.0.7"});
    EXPECT_EQ(face.ask("db.roster.internal", rr::a).data(), Lines{"10.0.0.7"});
    EXPECT_EQ(face.ask("db.dc1.roster.internal", rr::a).data(), Lines{"10.0.0.8"});
    EXPECT_EQ(face.ask("x.apps.dc1.roster.internal", rr::a).data(), Lines{"10.0.0.9"});
    EXPECT_EQ(face.ask("x.apps.roster.internal", rr::a).rcode, 3U);
}

TEST_F(StaticNames, can_be_acme_challenges_beside_the_names_of_the_catalog) {
    add({.name = "_acme-challenge.web.service", .cname = "acme.example."});
    add({.name = "_acme-challenge.web.one", .texts = {"proof"}});
    const auto node = support::make_node("host1", "10.0.0.1");
    face.publish({support::make_service(
                     "web", {{.node = node, .meta = {{"dns-scheme", "acme-challenge"}}}})},
                 {support::make_node("_acme-challenge.host1", "10.0.0.2")});

    EXPECT_EQ(face.ask("_acme-challenge.web.service.roster.internal", rr::txt).data(),
              Lines{"acme.example."});
    EXPECT_EQ(face.ask("_acme-challenge.host1.node.roster.internal", rr::a).rcode, 3U);
    EXPECT_EQ(face.ask("web.one.roster.internal", rr::a).data(), Lines{"10.0.0.1"});
}

// RFC 4592 §2.2.1, with names of our own.
TEST_F(StaticNames, can_be_wildcards_for_missing_names) {
    add({.name = "*.apps", .addresses = {"10.0.0.9"}});
    add({.name = "host.apps", .texts = {"host"}});
    add({.name = "a.b.c.apps", .addresses = {"10.0.0.8"}});
    add({.name = "sub.*.apps", .addresses = {"10.0.0.7"}});
    struct Row {
        const char* name;
        unsigned type;
        unsigned rcode;
        Lines data;
        const char* why;
    };
    for (const auto& [name, type, rcode, data, why] : std::vector<Row>{
             {"x.apps", rr::a, 0, {"10.0.0.9"}, "the wildcard"},
             {"y.x.apps", rr::a, 0, {"10.0.0.9"}, "matches several labels"},
             {"X.APPS", rr::a, 0, {"10.0.0.9"}, "ignores the case"},
             {"x.apps.dc1", rr::a, 0, {"10.0.0.9"}, "with the datacenter"},
             {"x.apps", rr::txt, 0, {}, "the wildcard has no such record"},
             {"*.apps", rr::a, 0, {"10.0.0.9"}, "literally"},
             {"host.apps", rr::a, 0, {}, "an existing name is not matched for any type"},
             {"x.host.apps", rr::a, 3, {}, "the closest encloser has no wildcard"},
             {"c.apps", rr::a, 0, {}, "an empty non-terminal exists"},
             {"b.c.apps", rr::a, 0, {}, "an empty non-terminal exists"},
             {"x.c.apps", rr::a, 3, {}, "and is the closest encloser"},
             {"sub.*.apps", rr::a, 0, {"10.0.0.7"}, "an asterisk in the middle is a label"},
             {"x.*.apps", rr::a, 3, {}, "a wildcard does not match names below itself"},
             {"apps", rr::a, 0, {}, "the parent of a wildcard"},
             {"x", rr::a, 3, {}, "beside it"}}) {
        const auto reply = face.ask(std::string(name) + ".roster.internal", type);
        EXPECT_EQ(reply.rcode, rcode) << name << ": " << why;
        EXPECT_EQ(reply.data(), data) << name << ": " << why;
        EXPECT_EQ(reply.authorities.size(), data.empty() ? 1U : 0U) << name << ": " << why;
        if (!data.empty()) {
            EXPECT_EQ(reply.answers[0].owner, std::string(name) + ".roster.internal.");
        }
    }
}

TEST_F(StaticNames, do_not_affect_the_catalogs_names_with_a_wildcard_at_the_domain) {
    add({.name = "*", .cname = "web.service"});

    EXPECT_EQ(face.ask("any.where.roster.internal", rr::a).data(),
              (Lines{"10.0.0.1", "web.service.roster.internal."}));
    for (const auto* name :
         {"no.service", "v1.web.service", "no.node", "x.addr", "b.a._web._tcp"}) {
        EXPECT_EQ(face.ask(std::string(name) + ".roster.internal", rr::a).rcode, 3U) << name;
    }
    EXPECT_EQ(face.ask("9.9.9.10.in-addr.arpa", rr::ptr).rcode, 3U);
}

TEST_F(StaticNames, can_be_wildcards_that_match_the_target_of_an_alias) {
    add({.name = "*.apps", .addresses = {"10.0.0.9"}});
    add({.name = "www", .cname = "shop.apps"});

    EXPECT_EQ(face.ask("www.roster.internal", rr::a).data(),
              (Lines{"10.0.0.9", "shop.apps.roster.internal."}));
}

TEST_F(StaticNames, count_as_one_name_for_the_rate_limit_if_they_are_wildcards) {
    add({.name = "*.apps", .addresses = {"10.0.0.9"}});
    face.udp.loopback = false;
    face.client.address = parse_ip("198.51.100.7").value();
    const auto subject_of = [&](const std::string& name) {
        EXPECT_EQ(face.ask(name + ".roster.internal", rr::a).rcode, 0U);
        return face.last.subject;
    };

    EXPECT_EQ(subject_of("x.apps"), subject_of("y.apps"));
    EXPECT_NE(subject_of("x.apps"), subject_of("web.service"));
}

TEST_F(StaticNames, report_all_faults_at_once) {
    const std::vector<agent::config::DnsRecordConfig> records = {
        {.name = "www", .addresses = {"10.0.0.9"}},
        {.name = "WWW.roster.internal.", .addresses = {"10.0.0.8"}},
        {.name = "web.service", .addresses = {"10.0.0.9"}}};

    EXPECT_THAT(find_faults(records, face.grammar),
                testing::ElementsAre(testing::HasSubstr("WWW.roster.internal."),
                                     testing::HasSubstr("web.service")));
}

TEST_F(StaticNames, are_rejected_with_invalid_data) {
    EXPECT_THAT(fault({.name = "a", .addresses = {"10.0.0"}}), testing::HasSubstr("10.0.0"));
    EXPECT_THAT(fault({.name = "a", .cname = "b..c"}), testing::HasSubstr("b..c"));
    EXPECT_THAT(fault({.name = "a", .cname = "b", .texts = {"t"}}), testing::HasSubstr("cname"));
}

}  // namespace
}  // namespace dns
