#include "coord/server/write_queue.hpp"

#include <gtest/gtest.h>

#include <string>

namespace coord {
namespace {

constexpr std::uint64_t own_id = 5;
constexpr std::uint64_t life = 77;

struct WriteQueueTest : testing::Test {
    WriteQueueTest() { queue.set_origin(own_id, life); }

    bool send(const WriteQueue::Entry& entry) {
        if (!has_leader) return false;
        entries.push_back(*entry);
        return true;
    }
    static Origin own(std::uint64_t sequence, std::uint64_t of_life = life) {
        return {own_id, of_life, sequence};
    }

    void push(int count, std::string_view body = "x") {
        for (int i = 0; i < count; ++i) {
            Command command;
            command.op = OpCode::set_data;
            command.body = body;
            queue.push(command, someone);
        }
    }
    static std::size_t commands_in(std::string_view entry) {
        EXPECT_TRUE(take_origin(entry));
        Decoder in(entry);
        std::size_t count = 0;
        for (; !in.rest().empty(); ++count) decode_command(in);
        return count;
    }
    std::vector<std::uint64_t> sequences_sent() {
        std::vector<std::uint64_t> sequences;
        for (std::string_view entry : entries) sequences.push_back(take_origin(entry)->sequence);
        return sequences;
    }

    std::vector<std::string> entries;
    bool has_leader = true;
    std::shared_ptr<Conversation> someone = std::make_shared<Conversation>();
    WriteQueue queue{[this](const WriteQueue::Entry& entry) { return send(entry); }};
};

TEST_F(WriteQueueTest, an_idle_queue_sends_a_turns_writes_at_once_in_one_entry) {
    push(3);
    EXPECT_TRUE(entries.empty());

    queue.pump();

    ASSERT_EQ(entries.size(), 1U);
    EXPECT_EQ(commands_in(entries[0]), 3U);
    EXPECT_EQ(queue.queued_bytes(), 0U);
}

TEST_F(WriteQueueTest, each_entry_has_an_origin_with_the_next_sequence_number) {
    push(1);
    queue.pump();
    EXPECT_EQ(queue.take(own(1)).size(), 1U);
    push(1);
    queue.pump();

    std::string_view entry = entries.at(1);
    EXPECT_EQ(take_origin(entry), own(2));
    EXPECT_TRUE(queue.is_own(own(2)));
    EXPECT_FALSE(queue.is_own({own_id + 1, life, 2}));
    EXPECT_FALSE(queue.is_own({own_id, life + 1, 2}));
}

TEST_F(WriteQueueTest, writes_during_an_entry_in_flight_are_packed_into_the_next) {
    push(1);
    queue.pump();
    push(2);
    queue.pump();
    push(3);
    queue.pump();
    EXPECT_EQ(entries.size(), 1U);

    EXPECT_EQ(queue.take(own(1)).size(), 1U);
    queue.pump();

    ASSERT_EQ(entries.size(), 2U);
    EXPECT_EQ(commands_in(entries[1]), 5U);
    EXPECT_EQ(queue.take(own(2)).size(), 5U);
}

TEST_F(WriteQueueTest, at_most_four_full_entries_are_in_flight) {
    push(1 + 128 * 6);
    queue.pump();

    ASSERT_EQ(entries.size(), WriteQueue::entries_in_flight_max);
    for (const auto& entry : entries) EXPECT_EQ(commands_in(entry), 128U);

    queue.take(own(1));
    queue.pump();
    EXPECT_EQ(entries.size(), 5U);
}

TEST_F(WriteQueueTest, an_entry_is_also_limited_in_bytes) {
    push(10, std::string(20'000, 'x'));
    queue.pump();

    EXPECT_EQ(commands_in(entries.at(0)), 4U);
    EXPECT_EQ(entries.size(), 2U);
}

TEST_F(WriteQueueTest, a_barrier_after_writes_in_flight_keeps_its_place) {
    EXPECT_FALSE(queue.wait_for_writes_in_flight(someone));

    push(1);
    EXPECT_TRUE(queue.wait_for_writes_in_flight(someone));
    push(1);
    queue.pump();
    EXPECT_TRUE(queue.wait_for_writes_in_flight(someone));

    const auto tickets = queue.take(own(1));
    ASSERT_EQ(tickets.size(), 4U);
    EXPECT_FALSE(tickets[0].is_barrier);
    EXPECT_TRUE(tickets[1].is_barrier);
    EXPECT_FALSE(tickets[2].is_barrier);
    EXPECT_TRUE(tickets[3].is_barrier);
    EXPECT_FALSE(queue.wait_for_writes_in_flight(someone));
}

TEST_F(WriteQueueTest, a_barrier_can_wait_for_a_new_entry) {
    queue.wait_for_new_entry(someone);
    queue.pump();
    EXPECT_EQ(commands_in(entries.at(0)), 0U);

    queue.wait_for_new_entry(someone);
    queue.wait_for_new_entry(someone);
    EXPECT_EQ(queue.take(own(1)).size(), 1U) << "those that came later are not in it";
    queue.pump();

    EXPECT_EQ(queue.take(own(2)).size(), 2U) << "one entry for both";
}

TEST_F(WriteQueueTest, without_a_leader_everything_waits_in_order) {
    has_leader = false;
    push(2);
    queue.pump();
    push(1);
    queue.pump();
    EXPECT_TRUE(entries.empty());

    has_leader = true;
    queue.pump();
    EXPECT_EQ(sequences_sent(), std::vector<std::uint64_t>{1});
    queue.take(own(1));
    queue.pump();
    EXPECT_EQ(sequences_sent(), (std::vector<std::uint64_t>{1, 2}));
}

TEST_F(WriteQueueTest, writes_in_flight_are_retransmitted_unchanged) {
    push(128 * 3);
    queue.pump();
    queue.take(own(1));
    const auto sent = entries;

    queue.retransmit();
    queue.pump();

    EXPECT_EQ(sequences_sent(), (std::vector<std::uint64_t>{1, 2, 3, 2, 3}));
    EXPECT_EQ(entries.at(3), sent.at(1));
    queue.pump();
    EXPECT_EQ(entries.size(), 5U) << "once";
}

TEST_F(WriteQueueTest, abandoning_returns_all_tickets_and_starts_a_new_incarnation) {
    push(1);
    queue.pump();
    push(2);
    queue.wait_for_new_entry(someone);

    EXPECT_EQ(queue.abandon(life + 1).size(), 4U);
    EXPECT_EQ(queue.entries_in_flight(), 0U);
    EXPECT_EQ(queue.queued_bytes(), 0U);
    EXPECT_FALSE(queue.is_own(own(1)));
    push(1);
    queue.pump();
    EXPECT_EQ(queue.take(own(1, life + 1)).size(), 1U);
}

TEST_F(WriteQueueTest, an_entry_has_the_format_version_of_its_commands) {
    has_leader = false;
    push(1);
    queue.set_format(3);
    push(1);
    has_leader = true;

    queue.pump();
    queue.take(own(1));
    queue.pump();

    ASSERT_EQ(entries.size(), 2U);
    EXPECT_EQ(format_version_of(entries[0]), 2);
    EXPECT_EQ(format_version_of(entries[1]), 3);
}

}  // namespace
}  // namespace coord
