#include "agent/discovery/catalog/ttl.hpp"

#include "agent/base/config/settings/dns.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace agent::catalog {
namespace {

TEST(ConfiguredTtl, ignores_the_case_of_names) {
    using std::chrono::seconds;
    const ServiceTtls ttls{{"*", seconds(1)}, {"API-*", seconds(2)}, {"api-x", seconds(3)}};

    EXPECT_EQ(configured_ttl(ttls, "web", {}), seconds(1));
    EXPECT_EQ(configured_ttl(ttls, "api-y", {}), seconds(2));
    EXPECT_EQ(configured_ttl(ttls, "Api-X", {}), seconds(3));
}

TEST(LongestTtl, is_that_of_any_answer_that_may_still_be_cached) {
    using std::chrono::seconds;
    config::DnsConfig config;
    config.ttl = seconds(2);
    config.service_ttl = {{"we*", seconds(5)}};
    const auto with_ttl = [](const std::string& name, const std::string& ttl) {
        return *support::make_service(
            name, {{.node = nullptr}, {.node = nullptr, .meta = {{"dns-ttl", ttl}}}});
    };

    EXPECT_EQ(longest_ttl(config, with_ttl("db", "soon")), seconds(2));
    EXPECT_EQ(longest_ttl(config, with_ttl("web", "1s")), seconds(5));
    EXPECT_EQ(longest_ttl(config, with_ttl("web", "1m")), seconds(60));
}

}  // namespace
}  // namespace agent::catalog
