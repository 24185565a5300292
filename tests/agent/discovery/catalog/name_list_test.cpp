#include "agent/discovery/catalog/name_list.hpp"

#include "agent/discovery/catalog/any_case.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <set>

namespace agent::catalog {
namespace {

using testing::ElementsAre;

TEST(NameList, finds_names_in_any_case) {
    const NameList list({"web", "db", "Web", "web-2", "db", "weaver"});

    EXPECT_EQ(list.size(), 5U);
    EXPECT_TRUE(list.contains("Web"));
    EXPECT_FALSE(list.contains("WEB"));
    EXPECT_TRUE(list.contains_any_case("WEB"));
    EXPECT_FALSE(list.contains_any_case("we"));
    EXPECT_THAT(list.spellings("WEB"), ElementsAre("Web", "web"));
    EXPECT_THAT(list.starting_with("WEB"), ElementsAre("Web", "web", "web-2"));
    EXPECT_THAT(list.starting_with("", 2), ElementsAre("db", "weaver"));
    EXPECT_FALSE(NameList().contains_any_case(""));
}

TEST(NameList, changes_like_a_set) {
    std::minstd_rand random(1);
    std::set<std::string, AnyCaseOrder> model;
    NameList list;
    for (int step = 0; step < 300; ++step) {
        NameList::Changes changes;
        for (auto left = random() % 5; left > 0; --left)
            changes[{"aAbB"[random() % 4], "aAbB"[random() % 4]}] = random() % 2 == 0;
        for (const auto& [name, is_in] : changes) {
            model.erase(name);
            if (is_in) model.insert(name);
        }
        list = list.with(changes);

        ASSERT_THAT(list.starting_with(""), testing::ElementsAreArray(model)) << step;
    }
}

}  // namespace
}  // namespace agent::catalog
