#include "agent/cluster/authority/founders.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace agent::authority {
namespace {

// Each server is a letter.
struct Founders : testing::Test {
    // Returns whether it founds the cluster.
    bool looks(char who, const std::string& at) {
        std::vector<EmptyServer> others;
        for (const char other : at) others.push_back({{other}, pledges[other]});
        last = decide_founding({{who}, pledges[who]}, others, 3, std::to_string(++rounds));
        pledges[who] = last.pledge;
        return last.waits_for.empty();
    }

    std::map<char, std::string> pledges;
    std::size_t rounds = 0;
    FoundingStep last;
};

TEST_F(Founders, the_first_founds_once_all_have_agreed) {
    EXPECT_FALSE(looks('a', "bc"));
    EXPECT_FALSE(looks('b', "ac"));
    EXPECT_FALSE(looks('a', "bc"));
    EXPECT_FALSE(looks('c', "ab"));
    EXPECT_TRUE(looks('a', "bc"));
}

TEST_F(Founders, a_machine_with_two_addresses_counts_once) {
    for (int i = 0; i < 3; ++i) EXPECT_FALSE(looks('a', "abb") || looks('b', "aab"));
}

TEST_F(Founders, a_server_in_two_sets_lets_only_one_found) {
    looks('a', "be");
    looks('e', "ab");
    looks('b', "ae");
    ASSERT_TRUE(looks('a', "be"));

    for (int i = 0; i < 3; ++i)
        EXPECT_FALSE(looks('c', "de") || looks('d', "ce") || looks('e', "cd"));
    EXPECT_TRUE(last.is_stuck);
}

TEST_F(Founders, a_set_that_changes_is_agreed_on_again) {
    looks('b', "cd");
    looks('c', "bd");

    bool is_founded = false;
    for (int i = 0; i < 4 && !is_founded; ++i) {
        EXPECT_FALSE(looks('c', "ab") || looks('b', "ac"));
        is_founded = looks('a', "bc");
    }
    EXPECT_TRUE(is_founded);
}

}  // namespace
}  // namespace agent::authority
