#include "agent/cli/services/service_flags.hpp"

#include <gtest/gtest.h>

namespace {

TEST(ServiceFlags, each_check_flag_adds_a_check) {
    agent::cli::ServiceFlags flags;
    flags.definition.name = "web";
    flags.meta = {"k=v=w"};
    flags.targets.http = "localhost/health";
    flags.targets.tcp = "localhost:80";
    flags.interval = "2s";

    const auto read = agent::cli::read_service(flags);

    const auto& service = std::get<agent::ServiceDefinition>(read);
    EXPECT_EQ(service.meta.at("k"), "v=w");
    ASSERT_EQ(service.checks.size(), 2U);
    EXPECT_EQ(service.checks[0].http, "http://localhost/health");
    EXPECT_EQ(service.checks[1].interval, std::chrono::seconds(2));
}

TEST(ServiceFlags, an_interval_without_a_check_is_a_usage_error) {
    agent::cli::ServiceFlags flags;
    flags.interval = "2s";

    const auto read = agent::cli::read_service(flags);

    EXPECT_EQ(std::get<agent::cli::ApiFailure>(read).code, agent::cli::exit_usage);
}

}  // namespace
