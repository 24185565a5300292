#include "agent/cli/resolver/agent_settings.hpp"

#include "agent/base/config/file.hpp"

#include <gtest/gtest.h>

namespace {

TEST(AgentSettings, a_later_setup_keeps_what_an_earlier_one_has_written) {
    const auto first =
        agent::cli::format_settings({{"dns.listen", {"127.0.0.1:8600", "127.0.0.2:53"}},
                                     {"dns.forward.enabled", {}},
                                     {"dns.forward.timeout", {"2s"}},
                                     {"dns.forward.servers", {"10.0.0.1"}}},
                                    "");

    const auto second = agent::cli::format_settings(
        {{"dns.listen", {"127.0.0.1:8600", "172.17.0.1:53"}}}, "# managed\n" + first);

    const auto read =
        agent::config::parse_config(std::vector<agent::config::ConfigText>{{"file", second}});
    const auto& dns = std::get<agent::config::Config>(read).dns;
    EXPECT_EQ(dns.listen,
              (std::vector<std::string>{"127.0.0.1:8600", "127.0.0.2:53", "172.17.0.1:53"}));
    EXPECT_EQ(dns.forward.servers, std::vector<std::string>{"10.0.0.1"});
    EXPECT_EQ(dns.forward.timeout, std::chrono::seconds(2));
    EXPECT_EQ(agent::cli::format_settings({}, second), second);
}

TEST(AgentSettings, what_the_user_has_written_into_the_file_stays) {
    const auto with = [](const std::string& listen) {
        return agent::cli::format_settings({}, "") + "zone = 'a'\n[dns]\nlisten = " + listen +
               "  # not \"10.0.0.1:53\"\nttl = \"5s\"\n";
    };

    EXPECT_EQ(agent::cli::format_settings({{"dns.listen", {"172.17.0.1:53"}}},
                                          with("[\n  '127.0.0.2:53',\n]")),
              with(R"(["127.0.0.2:53","172.17.0.1:53"])"));
}

}  // namespace
