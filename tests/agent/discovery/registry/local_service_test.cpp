#include "agent/discovery/registry/local_service.hpp"

#include "tests/support/running_agent.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <gtest/gtest.h>

namespace agent::registry {
namespace {

LocalService web_of_user() {
    return {.definition = test_service("web", "web-1"),
            .source = Source::api,
            .registered_ms = 1000,
            .owner = {"1000", "web.service"}};
}

TEST(LocalService, comes_back_from_its_line_with_its_owner) {
    const auto service = web_of_user();

    const auto saved = decode_service(encode(service, {}));

    ASSERT_TRUE(saved.value) << saved.error;
    EXPECT_EQ(saved.value->service.definition, service.definition);
    EXPECT_EQ(saved.value->service.source, Source::api);
    EXPECT_EQ(saved.value->service.registered_ms, 1000);
    EXPECT_EQ(saved.value->service.owner, service.owner);
    EXPECT_FALSE(saved.value->has_maintenance);
    EXPECT_TRUE(decode_service(encode(service, Drain{"disk"})).value->has_maintenance);
}

TEST(LocalService, that_was_saved_with_several_ports_and_no_default_gets_the_first) {
    auto service = web_of_user();
    service.definition.port = 0;
    service.definition.ports = {{"http", 8080, false}, {"admin", 9090, false}};

    const auto saved = decode_service(encode(service, {}));

    ASSERT_TRUE(saved.value) << saved.error;
    EXPECT_EQ(saved.value->service.definition.port, 8080);
    EXPECT_EQ(saved.value->service.definition.ports, service.definition.ports);
}

TEST(LocalService, belongs_to_its_user_and_its_unit_unless_a_file_declares_it) {
    auto service = web_of_user();
    EXPECT_TRUE(service.belongs_to({"1000", "other.service"}));
    EXPECT_TRUE(service.belongs_to({"61234", "web.service"}));
    EXPECT_FALSE(service.belongs_to({"1001"}));

    service.source = Source::config;
    EXPECT_FALSE(service.belongs_to({"1000", "web.service"}));
}

TEST(LocalService, keeps_the_status_and_the_credentials_of_a_check) {
    SavedCheck saved{.check = {test_ttl_check("c"), {Health::warning, "slow"}},
                     .reported = {7, host::parse_boot_stamp("5@boot")}};
    saved.check.definition.source = Source::config;
    saved.check.definition.header = {{"Authorization", "secret"}};

    const auto again = decode_check(encode(saved));

    ASSERT_TRUE(again.value) << again.error;
    EXPECT_EQ(again.value->check, saved.check);
    EXPECT_EQ(again.value->reported.day_ms, 7);
    EXPECT_EQ(again.value->reported.stamp, saved.reported.stamp);
}

TEST(LocalService, a_line_that_makes_no_sense_is_an_error) {
    for (const auto* json : {"", "7", R"({"name":"c","id":"c","source":"moon"})"}) {
        EXPECT_FALSE(decode_service(json).value) << json;
        EXPECT_FALSE(decode_service(json).error.empty()) << json;
    }
    const auto unknown = decode_check(R"({"id":"f","name":"f","type":"new","source":"api"})");
    EXPECT_FALSE(unknown.value);
    EXPECT_FALSE(unknown.error.empty());
}

}  // namespace
}  // namespace agent::registry
