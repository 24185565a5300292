#include "coord/recipe/chosen_children.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace coord {
namespace {

TEST(ChosenChildren, a_child_is_wanted_then_being_read_then_read) {
    ChosenChildren chosen;
    EXPECT_TRUE(chosen.choose("a"));
    EXPECT_FALSE(chosen.is_followed("a"));

    EXPECT_THAT(chosen.begin_reading(), testing::ElementsAre("a"));
    EXPECT_FALSE(chosen.choose("a"));
    EXPECT_TRUE(chosen.choose("b"));
    EXPECT_TRUE(chosen.is_reading("a"));

    EXPECT_THAT(chosen.end_reading(), testing::ElementsAre("a"));
    EXPECT_TRUE(chosen.is_read("a"));
    EXPECT_TRUE(chosen.has_wanted());
    EXPECT_THAT(chosen.followed(), testing::ElementsAre("a"));
}

TEST(ChosenChildren, a_child_that_is_dropped_and_chosen_during_its_read_is_read_again) {
    ChosenChildren chosen;
    chosen.choose("a");
    chosen.begin_reading();

    EXPECT_TRUE(chosen.drop("a"));
    EXPECT_FALSE(chosen.drop("a"));
    chosen.choose("a");

    EXPECT_THAT(chosen.end_reading(), testing::IsEmpty());
    EXPECT_THAT(chosen.begin_reading(), testing::ElementsAre("a"));
}

TEST(ChosenChildren, an_abandoned_read_is_wanted_again) {
    ChosenChildren chosen;
    chosen.choose("a");
    chosen.begin_reading();

    chosen.abandon_reading();

    EXPECT_FALSE(chosen.is_followed("a"));
    EXPECT_THAT(chosen.begin_reading(), testing::ElementsAre("a"));
}

TEST(ChosenChildren, an_impossible_name_is_read_without_a_request) {
    ChosenChildren chosen;
    chosen.choose("a/b");

    EXPECT_THAT(chosen.begin_reading(), testing::IsEmpty());
    EXPECT_THAT(chosen.followed(), testing::IsEmpty());
    EXPECT_THAT(chosen.end_reading(), testing::ElementsAre("a/b"));
}

}  // namespace
}  // namespace coord
