#include "agent/cluster/keys/kept_values.hpp"

#include <gtest/gtest.h>

#include <string>

namespace agent::keys {
namespace {

TEST(KeptValues, keeps_more_of_what_was_asked_for_but_not_without_a_bound) {
    KeptValues kept(100);
    kept.ask({"read"});
    EXPECT_TRUE(kept.keeps("other", 100));
    EXPECT_FALSE(kept.keeps("other", 101));
    EXPECT_TRUE(kept.keeps("read", 100 + KeptValues::asked_bytes_max));
    EXPECT_FALSE(kept.keeps("read", 101 + KeptValues::asked_bytes_max));
    EXPECT_FALSE(kept.keeps("reader", 101));
}

TEST(KeptValues, finds_a_key_below_a_prefix_that_covers_earlier_ones) {
    KeptValues kept(0);
    for (const auto* prefix : {"app/b/", "app/", "app/c/", "b"}) kept.ask({prefix, true});
    for (const auto* key : {"app/", "app/a", "app/b/1", "app/z", "bb"})
        EXPECT_TRUE(kept.is_asked(key)) << key;
    for (const auto* key : {"app", "a", "apq", "c"}) EXPECT_FALSE(kept.is_asked(key)) << key;
}

TEST(KeptValues, forgets_the_oldest_beyond_its_limit) {
    KeptValues kept(0);
    for (std::size_t i = 0; i <= KeptValues::asked_max; ++i) kept.ask({std::to_string(i)});
    EXPECT_FALSE(kept.is_asked("0"));
    EXPECT_TRUE(kept.is_asked("1"));
}

}  // namespace
}  // namespace agent::keys
