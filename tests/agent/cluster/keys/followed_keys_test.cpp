#include "agent/cluster/keys/followed_keys.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <optional>
#include <string>

namespace agent::keys {
namespace {

class FollowedKeysTest : public testing::Test {
protected:
    KeyHold read(const KeyRange& range) {
        followed->ask(range, now);
        followed->note_read(range);
        return followed->keep(range, now);
    }
    // Returns the keys of the ranges that are dropped, each with a space.
    std::string trim() {
        std::size_t bytes = 0;
        for (const auto& [key, size] : sizes) bytes += size;
        const auto bytes_of = [this](const KeyRange& range) { return sizes[range.key]; };
        std::string dropped;
        for (const auto& range : followed->trim(bytes, bytes_of, now)) {
            dropped += range.key + ' ';
            sizes.erase(range.key);
        }
        return dropped;
    }

    std::optional<FollowedKeys> followed{0};
    std::map<std::string, std::size_t> sizes;
    FollowedKeys::TimePoint now{std::chrono::hours(1)};
};

TEST_F(FollowedKeysTest, finds_only_what_is_within_a_range_that_has_been_read) {
    read(keys_below("app/"));
    read(one_key("flag"));
    followed->ask(one_key("unread"), now);

    EXPECT_TRUE(followed->find(one_key("app/")));
    EXPECT_TRUE(followed->find(keys_below("app/db/")));
    EXPECT_TRUE(followed->find(one_key("flag")));
    for (const auto& other :
         {keys_below("app"), keys_below("flag"), one_key("flags"), one_key("unread")})
        EXPECT_FALSE(followed->find(other)) << other.key;
}

TEST_F(FollowedKeysTest, forgets_what_is_neither_kept_nor_in_use) {
    read(one_key("kept"));
    followed->ask(one_key("written"), now);
    const auto held = followed->ask(one_key("in use"), now);
    EXPECT_EQ(trim(), "");
    now += FollowedKeys::forgotten_after;
    EXPECT_EQ(trim(), "written ");
}

TEST_F(FollowedKeysTest, a_listing_stays_while_it_is_repeated_but_serves_no_other_request) {
    followed->ask(keys_below(""), now);
    followed->note_read(keys_below(""));
    now += FollowedKeys::forgotten_after;
    EXPECT_TRUE(followed->use(keys_below(""), now));
    EXPECT_FALSE(followed->use(one_key("written"), now));
    EXPECT_EQ(trim(), "");
}

TEST_F(FollowedKeysTest, forgets_the_oldest_of_too_many_ranges) {
    for (std::size_t i = 0; i <= FollowedKeys::ranges_max; ++i, now += std::chrono::seconds(1))
        read(one_key(std::to_string(i)));
    ASSERT_TRUE(followed->must_trim(0));
    EXPECT_TRUE(trim().starts_with("0 1 2 "));
    EXPECT_FALSE(followed->must_trim(0));
    EXPECT_TRUE(followed->find(one_key("5000")));
}

TEST_F(FollowedKeysTest, drops_the_largest_range_and_later_if_it_is_in_use) {
    read(one_key("small"));
    read(keys_below("idle/"));
    const auto watch = read(keys_below("watched/"));
    sizes = {{"small", 10}, {"idle/", 100}, {"watched/", 2 * FollowedKeys::idle_bytes_max}};
    EXPECT_EQ(trim(), "");
    sizes["idle/"] = FollowedKeys::idle_bytes_max;
    EXPECT_EQ(trim(), "idle/ ");

    sizes["watched/"] = FollowedKeys::held_bytes_max;
    EXPECT_EQ(trim(), "watched/ ");
    EXPECT_TRUE(watch->is_dropped);
    EXPECT_FALSE(followed->ask(keys_below("watched/"), now));
    EXPECT_TRUE(followed->ask(keys_below("watched/"), now + FollowedKeys::refused_for));
}

TEST_F(FollowedKeysTest, follows_all_keys_up_to_the_bound_unless_that_is_lifted) {
    followed.emplace(1000);
    followed->note_read(keys_below(""));
    const auto read_itself = read(one_key("a"));
    const auto relying_on_all = followed->keep(one_key("b"), now);
    sizes[""] = 1000;
    EXPECT_EQ(trim(), "");
    sizes[""] = 2 * FollowedKeys::held_bytes_max;
    followed->lift_bound(true);
    EXPECT_EQ(trim(), "");

    followed->lift_bound(false);
    EXPECT_EQ(trim(), " ");
    EXPECT_FALSE(followed->follows_all());
    EXPECT_FALSE(read_itself->is_dropped);
    EXPECT_TRUE(relying_on_all->is_dropped);
}

}  // namespace
}  // namespace agent::keys
