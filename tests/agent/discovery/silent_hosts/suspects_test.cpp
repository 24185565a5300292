#include "agent/discovery/silent_hosts/suspects.hpp"

#include <gtest/gtest.h>

#include <string>

namespace agent::silent_hosts {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;
using Names = Suspects::Names;

struct SuspectsTest : testing::Test {
    // Lets both agents knock and read each other's statement every 10 ms.
    void pass(std::chrono::milliseconds time) {
        for (const auto end = now + time; now < end; now += 10ms) {
            server.take_due(now);
            if (!is_witness_paused) witness.take("server", server.statement(), now);
            for (const auto& host :
                 is_witness_paused ? std::vector<std::string>() : witness.take_due(now))
                if (witness_hears) witness.note_answer(host, now);
            server.take("witness", witness.statement(), now);
        }
    }

    Suspects::Time now{};
    bool has_reached = true;
    bool witness_hears = false;
    bool is_witness_paused = false;
    Suspects server{[](const auto&) { return false; }};
    Suspects witness{[this](const auto&) { return has_reached; }};
};

TEST_F(SuspectsTest, marks_a_host_after_a_second_of_silence_until_a_witness_hears_it) {
    server.suspect("dead", 7, 100ms, now);
    pass(1000ms);
    EXPECT_EQ(server.marks(), Names());
    pass(50ms);
    EXPECT_EQ(server.marks(), Names{"dead"});

    witness_hears = true;
    pass(550ms);
    EXPECT_EQ(server.marks(), Names());
}

TEST_F(SuspectsTest, a_host_that_has_booted_stays_marked_until_a_port_opens_or_ten_seconds_pass) {
    for (const auto* host : {"quick", "slow"}) server.suspect(host, *host, 100ms, now);
    pass(2s);
    for (const auto* host : {"quick", "slow"}) {
        server.note_closed(host, now);
        server.note_answer(host, now, true);
    }
    pass(5s);
    EXPECT_EQ(server.marks(), (Names{"quick", "slow"}));

    server.note_answer("quick", now);
    pass(50ms);
    EXPECT_EQ(server.marks(), Names{"slow"});
    pass(5s);
    EXPECT_EQ(server.marks(), Names());
    EXPECT_EQ(server.statement(), Statement());
}

TEST_F(SuspectsTest, writes_nothing_for_a_host_that_answers_its_first_knocks) {
    server.suspect("alive", 7, 100ms, now);
    for (const auto end = now + 5s; now < end; now += 10ms) {
        for (const auto& host : server.take_due(now)) server.note_answer(host, now);
        ASSERT_EQ(server.statement(), Statement());
    }
}

TEST_F(SuspectsTest, needs_a_witness_that_has_reached_the_host_before) {
    has_reached = false;
    server.suspect("dead", 7, 100ms, now);
    pass(5s);
    EXPECT_EQ(server.marks(), Names());
}

TEST_F(SuspectsTest, one_answer_counts_for_more_than_any_silence) {
    server.suspect("alive", 7, 100ms, now);
    server.take("third", {.saw = {{7, false}}}, now);
    pass(5s);
    EXPECT_EQ(server.marks(), Names());
}

TEST_F(SuspectsTest, takes_no_reply_to_an_earlier_suspicion) {
    server.suspect("host", 7, 100ms, now);
    pass(2s);
    is_witness_paused = true;
    server.acquit("host", now);
    server.suspect("host", 8, 100ms, now);
    pass(5s);
    EXPECT_EQ(server.marks(), Names());
}

TEST_F(SuspectsTest, a_witness_that_was_paused_counts_from_the_start) {
    server.suspect("dead", 7, 100ms, now);
    pass(500ms);
    is_witness_paused = true;
    pass(2s);
    is_witness_paused = false;
    pass(1000ms);
    EXPECT_EQ(server.marks(), Names());
    pass(200ms);
    EXPECT_EQ(server.marks(), Names{"dead"});
}

TEST_F(SuspectsTest, falls_asleep_when_the_session_of_the_host_has_ended) {
    server.suspect("dead", 7, 100ms, now);
    pass(2s);
    server.forget("dead");
    pass(50ms);
    EXPECT_EQ(server.marks(), Names());
    EXPECT_EQ(witness.statement(), Statement());
    EXPECT_EQ(std::min(server.next_due(), witness.next_due()), Suspects::Time::max());
}

TEST_F(SuspectsTest, suspects_a_limited_number_of_hosts) {
    for (std::int64_t id = 1; id <= 150; ++id) server.suspect(std::to_string(id), id, 100ms, now);
    pass(1200ms);
    EXPECT_EQ(server.marks().size(), Suspects::suspects_max);
}

}  // namespace
}  // namespace agent::silent_hosts
