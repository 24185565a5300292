#include "coord/base/fault.hpp"

#include "coord/base/executor.hpp"
#include "coord/base/log.hpp"
#include "coord/base/reporter.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

std::vector<std::string> texts_of_test_faults() {
    std::vector<std::string> texts;
    for (const auto& fault : current_reporter()->list_faults())
        if (fault.name == "of_a_test") texts.push_back(fault.text);
    return texts;
}

TEST(Fault, is_listed_with_its_last_text_until_it_is_cleared) {
    Fault fault("test", "of_a_test", Severity::problem);
    EXPECT_FALSE(fault.clear());

    fault.raise("first");
    fault.raise("second");

    EXPECT_EQ(texts_of_test_faults(), std::vector<std::string>{"second"});
    EXPECT_TRUE(fault.clear());
    EXPECT_TRUE(texts_of_test_faults().empty());
}

TEST(Fault, belongs_to_the_agent_that_has_made_it_also_on_that_agents_other_threads) {
    const auto one = std::make_shared<Reporter>("one");
    std::optional<Fault> fault;
    {
        const ReporterScope scope(one);
        ThreadPool disk(1);
        disk.post([&] { fault.emplace("test", "of_a_test", Severity::problem); });
        disk.join();
    }
    fault->raise("full");

    EXPECT_TRUE(texts_of_test_faults().empty());
    const ReporterScope scope(one);
    EXPECT_EQ(texts_of_test_faults(), std::vector<std::string>{"full"});
}

TEST(FaultDeathTest, a_line_of_the_log_names_its_agent) {
    const auto log = [] {
        const ReporterScope scope(std::make_shared<Reporter>("host7"));
        logger("test").critical("full");
        std::abort();
    };

    EXPECT_DEATH(log(), "host7: full");
}

TEST(Fault, one_of_the_tree_stands_for_all_of_its_name) {
    Fault one("test", "of_a_test", Severity::notice, FaultScope::tree);
    Fault other("test", "of_a_test", Severity::notice, FaultScope::tree);
    one.raise("b");
    other.raise("a");

    ASSERT_EQ(texts_of_test_faults().size(), 1U);
    EXPECT_TRUE(texts_of_test_faults()[0].starts_with("a; "));
    other.clear();
    EXPECT_EQ(texts_of_test_faults(), std::vector<std::string>{"b"});
}

TEST(Fault, ends_with_its_time_and_with_its_owner) {
    Fault brief("test", "of_a_test", Severity::notice);
    brief.raise("over", std::chrono::seconds(0));
    Fault("test", "of_a_test", Severity::notice).raise("gone");

    EXPECT_TRUE(texts_of_test_faults().empty());
}

}  // namespace
}  // namespace coord
