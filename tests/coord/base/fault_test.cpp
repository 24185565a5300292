#include "coord/base/fault.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

std::vector<std::string> texts_of_test_faults() {
    std::vector<std::string> texts;
    for (const auto& fault : list_faults())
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
