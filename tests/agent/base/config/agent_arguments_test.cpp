#include "agent/base/config/agent_arguments.hpp"

#include "agent/base/config/config.hpp"

#include <gtest/gtest.h>

namespace {

TEST(AgentArguments, of_dev_have_defaults_and_no_directory) {
    agent::config::AgentArguments arguments;
    arguments.dev = true;

    const auto config = std::get<agent::config::Config>(agent::config::configure(arguments));

    EXPECT_TRUE(config.data_dir.empty());
    EXPECT_TRUE(config.services_dir.empty());
    EXPECT_EQ(config.http.listen, std::vector<std::string>{"127.0.0.1:8500"});
    EXPECT_FALSE(config.node.empty());
}

TEST(AgentArguments, that_name_no_file_are_an_error) {
    agent::config::AgentArguments arguments;
    arguments.config = "/nowhere.toml";

    const auto result = agent::config::configure(arguments);

    EXPECT_TRUE(std::holds_alternative<std::vector<agent::config::ConfigError>>(result));
}

}  // namespace
