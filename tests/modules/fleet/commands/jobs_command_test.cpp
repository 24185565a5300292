#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace agent::cli::fleet {
namespace {

TEST(JobsCommand, wrong_words_never_reach_the_agent) {
    const tests::FakeAgent fake([](const auto&, const auto&) { return tests::FakeReply{}; });

    for (auto words :
         std::vector<std::vector<std::string>>{{"run", "x"},
                                               {"run", "x", "web", "--on", "all"},
                                               {"run", "x", "a=1", "a=2", "--on", "all"},
                                               {"run", "x", "a=1\n2", "--on", "all"},
                                               {"run", "x", "--on", "zone!=a"},
                                               {"run", "x", "--on", ""},
                                               {"run", "x", "--on", "all", "--batch", "0"},
                                               {"run", "x", "--on", "all", "--batch", ""},
                                               {"run", "x y", "--on", "all"},
                                               {"show", "last"},
                                               {"cancel"}}) {
        words.insert(words.begin(), "jobs");
        words.insert(words.end(), {"--http-addr", fake.address()});
        EXPECT_EQ(tests::run_command(words).code, exit_usage) << words.at(2);
    }
    EXPECT_TRUE(fake.requests().empty());
}

TEST(JobsCommand, each_verb_has_its_route) {
    const tests::FakeAgent fake([](const auto&, const auto&) {
        return tests::FakeReply{404, "none"};
    });

    for (auto words :
         std::vector<std::vector<std::string>>{{"jobs"},
                                               {"jobs", "show", "7"},
                                               {"jobs", "cancel", "7"},
                                               {"jobs", "commands"},
                                               {"jobs", "run", "x", "a=b=c", "--on", "all"}}) {
        words.insert(words.end(), {"--http-addr", fake.address()});
        EXPECT_EQ(tests::run_command(words).code, exit_not_found);
    }

    const std::string job = R"({"On":["all"],"Params":{"a":"b=c"}})";
    EXPECT_EQ(fake.requests(),
              (std::vector<std::string>{"GET /v1/roster/jobs",
                                        "GET /v1/roster/jobs/7",
                                        "DELETE /v1/roster/jobs/7",
                                        "GET /v1/roster/commands",
                                        "PUT /v1/roster/commands/x\n" + job}));
}

}  // namespace
}  // namespace agent::cli::fleet
