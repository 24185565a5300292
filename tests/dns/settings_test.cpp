#include "dns/settings.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace dns {
namespace {

using Lines = std::vector<std::string>;

Lines faults_of(const agent::config::DnsConfig& config) {
    return find_faults(config, "roster.internal", "dc1");
}

agent::config::DnsKeyConfig named_key(std::string name) {
    return {.name = std::move(name), .secret = {"secret secret secret"}};
}

TEST(Settings, are_valid_by_default) { EXPECT_EQ(faults_of({}), Lines{}); }

TEST(Settings, are_invalid_if_a_transfer_or_update_names_an_unknown_key) {
    agent::config::DnsConfig config;
    config.keys = {named_key("there")};
    config.transfers = {{.to = {"10.0.0.0/8"}, .key = "there"}};
    config.updates = {{.key = "there", .names = {"*"}}};
    EXPECT_EQ(faults_of(config), Lines{});

    config.transfers.front().key = config.updates.front().key = "elsewhere";
    EXPECT_THAT(
        faults_of(config),
        testing::ElementsAre(testing::HasSubstr("dns.transfer"), testing::HasSubstr("dns.update")));
}

TEST(Settings, report_all_faults_at_once) {
    agent::config::DnsConfig config;
    config.keys = {named_key("k..x")};
    config.cookie_secrets = {"short"};
    config.allow = {"everywhere"};
    EXPECT_EQ(faults_of(config).size(), 3U);
}

TEST(Settings, limit_truncated_signatures_as_rfc_8945_does) {
    agent::config::DnsConfig config;
    config.keys = {named_key("k")};
    config.keys.front().mac_bits_min = 8;
    EXPECT_EQ(faults_of(config).size(), 1U);
}

TEST(Settings, need_a_readable_certificate_for_tls) {
    agent::config::DnsConfig config;
    config.tls_certificate = config.tls_key = "/nowhere/dns.pem";
    EXPECT_EQ(faults_of(config), Lines{});

    config.tls_listen = {"127.0.0.1:0"};
    ASSERT_EQ(faults_of(config).size(), 1U);
    EXPECT_NE(faults_of(config).front().find("/nowhere/dns.pem"), std::string::npos);
}

TEST(Settings, are_invalid_if_the_agent_forwards_to_itself) {
    agent::config::DnsConfig config;
    config.listen = {"127.0.0.1:5353"};
    config.forward = {.enabled = true, .servers = {"127.0.0.1:5353"}};
    EXPECT_EQ(faults_of(config).size(), 1U);

    config.forward.servers = {"127.0.0.1:5354"};
    EXPECT_EQ(faults_of(config), Lines{});
}

}  // namespace
}  // namespace dns
