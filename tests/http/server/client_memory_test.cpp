#include "http/server/client_memory.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace http {
namespace {

constexpr std::size_t piece = 10'000;

// Holds pieces until there is no room.
std::vector<ClientMemory::Hold>
fill(ClientMemory& memory, const std::string& account, const std::string& texts) {
    std::vector<ClientMemory::Hold> held;
    for (const auto& text : texts) {
        held.push_back(memory.hold(account, &text, piece));
        if (!held.back()) break;
    }
    held.pop_back();
    return held;
}

TEST(ClientMemory, gives_nobody_more_than_is_still_free) {
    const std::string texts(100, 'x');
    const std::string others(100, 'x');
    ClientMemory memory(16 * piece);

    const auto first = fill(memory, "user 1", texts);
    const auto second = fill(memory, "user 2", others);

    EXPECT_EQ(first.size(), 8U);
    EXPECT_EQ(second.size(), 4U);
    EXPECT_TRUE(memory.hold("user 3", &first, piece));
    EXPECT_EQ(memory.metrics().front().value, 12.0 * piece);
}

TEST(ClientMemory, has_room_for_the_reply_to_a_write_of_somebody_above_his_share) {
    const std::string texts(100, 'x');
    const std::string reply;
    ClientMemory memory(16 * piece);
    const auto reads = fill(memory, "user 1", texts);
    ASSERT_FALSE(memory.hold("user 1", &reply, piece));

    EXPECT_TRUE(memory.hold("user 1", &reply, piece, ClientMemory::Text::write_reply));
    EXPECT_FALSE(memory.hold("user 1", &reply, 5 * piece, ClientMemory::Text::write_reply));
}

TEST(ClientMemory, is_free_again_when_nobody_holds_it) {
    const std::string texts(100, 'x');
    ClientMemory memory(16 * piece);

    auto held = fill(memory, "user 1", texts);
    held.clear();

    EXPECT_EQ(memory.metrics().front().value, 0);
    EXPECT_EQ(fill(memory, "user 1", texts).size(), 8U);
}

TEST(ClientMemory, counts_a_text_once_that_several_connections_send) {
    const std::string text;
    ClientMemory memory(16 * piece);

    std::vector<ClientMemory::Hold> held(100);
    for (auto& each : held) each = memory.hold("user 1", &text, piece);

    EXPECT_TRUE(held.back());
    EXPECT_EQ(memory.metrics().front().value, 1.0 * piece);
}

TEST(ClientMemory, has_room_for_one_text_of_any_size) {
    const std::string texts(2, 'x');
    ClientMemory memory(16 * piece);

    auto large = memory.hold("user 1", &texts[0], 1000 * piece);

    EXPECT_TRUE(large);
    EXPECT_FALSE(memory.hold("user 2", &texts[1], 1000 * piece));
    EXPECT_TRUE(memory.hold("user 2", &texts[1], piece));
    large.reset();
    EXPECT_TRUE(memory.hold("user 2", &texts[1], 1000 * piece));
}

}  // namespace
}  // namespace http
