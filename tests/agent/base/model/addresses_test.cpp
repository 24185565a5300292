#include "agent/base/model/addresses.hpp"

#include "agent/base/model/check_rules.hpp"

#include <gtest/gtest.h>

#include <string>

namespace agent {
namespace {

ServiceDefinition service_at(const std::string& address, std::uint16_t port = 0) {
    ServiceDefinition service;
    service.name = "web";
    service.address = address;
    service.port = port;
    return service;
}

TEST(Addresses, of_a_service_are_written_as_dns_publishes_them) {
    auto service = service_at("[fd00::1]", 80);
    service.tagged_addresses = {{"lan", {" 10.0.0.5 ", 80}}, {"admin", {"10.0.0.5:9000", 0}}};

    mend_addresses(service);

    EXPECT_EQ(service.address, "fd00::1");
    EXPECT_EQ(service.tagged_addresses["lan"], (TaggedAddress{"10.0.0.5", 80}));
    EXPECT_EQ(service.tagged_addresses["admin"], (TaggedAddress{"10.0.0.5", 9000}));
    EXPECT_EQ(validate(service), "");
}

TEST(Addresses, with_a_port_set_it) {
    auto without = service_at("10.0.0.5:8080");
    auto same = service_at("10.0.0.5:8080", 8080);
    auto other = service_at("10.0.0.5:8080", 9090);

    for (auto* service : {&without, &same, &other}) mend_addresses(*service);

    EXPECT_EQ(without, service_at("10.0.0.5", 8080));
    EXPECT_EQ(same, service_at("10.0.0.5", 8080));
    EXPECT_EQ(validate(other),
              "Invalid service address: \"10.0.0.5:8080\" is an address with another port");
}

TEST(Addresses, that_dns_cannot_publish_are_refused) {
    auto service = service_at("10.0.0.300");
    mend_addresses(service);
    EXPECT_EQ(service.address, "10.0.0.300");
    EXPECT_EQ(validate(service), "Invalid service address: \"10.0.0.300\" is not an IPv4 address");

    for (const auto* address : {"0.0.0.0", "::", "[::]", "http://10.0.0.5"})
        EXPECT_NE(validate(service_at(address)), "") << address;

    auto tagged = service_at("10.0.0.5");
    tagged.tagged_addresses["wan"].address = "1.2.3.4.5";
    EXPECT_EQ(validate(tagged), "Invalid address \"wan\": \"1.2.3.4.5\" is not an IPv4 address");
}

TEST(Addresses, tagged_with_a_family_are_of_that_family) {
    auto service = service_at("10.0.0.5");
    service.tagged_addresses = {{"lan_ipv4", {"10.0.0.5"}}, {"lan_ipv6", {"fd00::5"}}};
    EXPECT_EQ(validate(service), "");

    service.tagged_addresses["lan_ipv6"].address = "10.0.0.5";
    EXPECT_EQ(validate(service),
              "Invalid address \"lan_ipv6\": \"10.0.0.5\" is not an IPv6 address");
}

TEST(Addresses, of_checks_are_replaced_only_where_they_are_the_host) {
    const auto moved = [](const char* url) {
        CheckDefinition check;
        check.http = url;
        replace_address(check, "10.0.0.5", "fd00::6");
        return check.http;
    };

    EXPECT_EQ(moved("http://10.0.0.5"), "http://[fd00::6]");
    EXPECT_EQ(moved("https://10.0.0.5:81/10.0.0.5"), "https://[fd00::6]:81/10.0.0.5");
    EXPECT_EQ(moved("http://10.0.0.55/"), "http://10.0.0.55/");
    EXPECT_EQ(moved("http://"), "http://");
}

TEST(Addresses, in_a_tagged_url_follow_their_host) {
    ServiceDefinition service;
    service.tagged_addresses = {{"grpc", {"grpc://10.0.0.5:9000", 9000}}};
    mend_addresses(service);
    EXPECT_EQ(find_address_fault(service), "");

    replace_address(service, "10.0.0.5", "10.0.0.6");

    EXPECT_EQ(service.tagged_addresses.at("grpc").address, "grpc://10.0.0.6:9000");
}

TEST(Addresses, of_a_node_have_no_port) {
    NodeRecord node;
    node.address = "[fd00::1] ";
    node.tagged_addresses["wan"] = "10.0.0.5\n";
    mend_addresses(node);
    EXPECT_EQ(node.address, "fd00::1");
    EXPECT_EQ(node.tagged_addresses["wan"], "10.0.0.5");
    EXPECT_EQ(find_address_fault(node), "");

    node.address = "10.0.0.5:80";
    mend_addresses(node);
    EXPECT_EQ(node.address, "10.0.0.5:80");
    EXPECT_NE(find_address_fault(node), "");
}

}  // namespace
}  // namespace agent
