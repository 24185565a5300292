#include "dns/names/dynamic_records.hpp"

#include "dns/wire/query.hpp"

#include <gtest/gtest.h>

#include <string>

namespace dns {
namespace {

using std::string_literals::operator""s;

std::size_t left_out_of(std::vector<agent::dns_updates::DynamicRecord> records) {
    std::size_t left_out = 0;
    const auto count = records.size();
    const auto valid = valid_records({"printer", std::move(records)}, left_out);
    EXPECT_EQ(valid.size() + left_out, count);
    return left_out;
}

TEST(DynamicRecords, have_valid_rdata_for_their_type) {
    const std::string address(4, '\1');
    EXPECT_TRUE(can_store(rr::a, address));
    EXPECT_FALSE(can_store(rr::a, std::string(2000, '\1')));
    EXPECT_FALSE(can_store(rr::aaaa, address));
    EXPECT_FALSE(can_store(rr::srv, ""));
    EXPECT_FALSE(can_store(rr::srv, "\0\1\0\1\0\1"s));
    EXPECT_FALSE(can_store(rr::cname, "\1a"));
    EXPECT_FALSE(can_store(rr::cname, "\1a\xC0\x0C"))
        << "there are no compression pointers in a znode";
    EXPECT_FALSE(can_store(rr::txt, "\5abc"));
    EXPECT_FALSE(can_store(rr::opt, "")) << "OPT is not a record of a zone";
    EXPECT_TRUE(can_store(65'280, "\xFF")) << "RFC 3597";
    EXPECT_FALSE(can_store(65'280, std::string(dynamic_rdata_bytes_max + 1, 'x')));
}

TEST(DynamicRecords, have_no_duplicates_and_respect_the_limits) {
    const std::string address(4, '\1');
    EXPECT_EQ(left_out_of({{rr::a, 60, address}, {rr::a, 60, ""}, {rr::a, 60, address}}), 2U);
    EXPECT_EQ(left_out_of({{rr::cname, 60, "\1a\0"s}, {rr::cname, 60, "\1b\0"s}}), 1U);
    EXPECT_EQ(left_out_of({{rr::a, 60, address}, {rr::cname, 60, "\1a\0"s}}), 1U);

    std::vector<agent::dns_updates::DynamicRecord> many;
    std::vector<agent::dns_updates::DynamicRecord> large;
    for (int i = 0; i < 200; ++i) {
        many.push_back({rr::a, 60, {10, 0, 0, static_cast<char>(i)}});
        large.push_back({65'280, 60, std::string(4000, static_cast<char>(i))});
    }
    EXPECT_EQ(left_out_of(many), 100U);
    EXPECT_EQ(left_out_of(large), 186U) << "more than fits in a message";

    std::size_t left_out = 0;
    const auto valid = valid_records({"printer", {{rr::a, 0xFFFF'FFFF, address}}}, left_out);
    EXPECT_EQ(valid.at(0).ttl, dynamic_ttl_max);
}

TEST(DynamicRecords, have_names_that_are_not_reserved) {
    const Grammar grammar("roster.internal", "dc1", {});
    EXPECT_EQ(dynamic_key(grammar, "printer.office"), "\7printer\6office");
    EXPECT_EQ(dynamic_key(grammar, "*.apps"), "\1*\4apps");
    EXPECT_EQ(dynamic_key(grammar, "a\\.b"), "\3a.b");
    for (const std::string name : {"",
                                   ".",
                                   "a..b",
                                   "web.service",
                                   "host1.node",
                                   "0a000001.addr",
                                   "node",
                                   "ns",
                                   "_web._tcp",
                                   "web.service.dc1",
                                   "_acme-challenge._tcp.web.service",
                                   "dc1"}) {
        EXPECT_FALSE(dynamic_key(grammar, name)) << name;
    }
    for (const std::string name : {"_acme-challenge",
                                   "_acme-challenge.service",
                                   "_acme-challenge.v1.web.service",
                                   "_acme-challenge.host1.node.dc1",
                                   "_dmarc",
                                   "mail._domainkey",
                                   "x.dc1"}) {
        EXPECT_TRUE(dynamic_key(grammar, name)) << name;
    }
    EXPECT_FALSE(dynamic_key(grammar, "Printer"))
        << "each name must have one spelling, because two would be two znodes";
    EXPECT_FALSE(dynamic_key(grammar, "printer."));
    EXPECT_FALSE(dynamic_key(grammar, "\\112rinter"));
    EXPECT_FALSE(dynamic_key(grammar, std::string(240, 'a').replace(60, 1, ".")));
}

TEST(DynamicRecords, can_have_reverse_names_in_the_configured_zones) {
    const Grammar grammar("roster.internal", "dc1", {"10.0.0.0/8"});
    EXPECT_EQ(dynamic_address(grammar, "5.0.0.10.in-addr.arpa."), parse_ip("10.0.0.5"));
    for (const std::string name : {"",
                                   ".",
                                   "printer.",
                                   "5.0.0.10.in-addr.arpa",
                                   "5.0.0.10.IN-ADDR.arpa.",
                                   "0.0.10.in-addr.arpa.",
                                   "5.0.0.11.in-addr.arpa.",
                                   "1.0.0.127.in-addr.arpa."}) {
        EXPECT_FALSE(dynamic_address(grammar, name)) << name;
    }
    EXPECT_TRUE(dynamic_key(grammar, "5.0.0.10.in-addr.arpa")) << "a name below the domain";
}

}  // namespace
}  // namespace dns
