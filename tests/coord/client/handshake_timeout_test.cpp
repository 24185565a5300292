#include "coord/client/handshake_timeout.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <string_view>

namespace coord {
namespace {

// `attempts` has "t" for a timeout, "u" for an unreachable server, and "a" for an answer.
auto handshake_ms_after(std::string_view attempts, std::size_t hosts) {
    HandshakeTimeout timeout;
    for (const char each : attempts) {
        if (each == 't') timeout.note_timeout();
        if (each == 'u') timeout.note_unreachable();
        if (each == 'a') timeout.note_answer();
    }
    return timeout.get(std::chrono::seconds(15), hosts).count();
}

TEST(HandshakeTimeout, stays_short_while_only_a_minority_is_frozen) {
    EXPECT_EQ(handshake_ms_after("", 5), 3000);
    EXPECT_EQ(handshake_ms_after("ttuuuttuuutt", 5), 3000);
    EXPECT_EQ(handshake_ms_after("tuutuut", 3), 5000);
}

TEST(HandshakeTimeout, grows_if_most_servers_are_slow_even_if_others_are_dead) {
    EXPECT_EQ(handshake_ms_after("ttt", 5), 10000);
    EXPECT_EQ(handshake_ms_after("tttuu", 5), 10000);
    EXPECT_EQ(handshake_ms_after("ttu", 3), 10000);
}

TEST(HandshakeTimeout, passes_two_frozen_servers_in_time_when_a_third_has_thawed) {
    EXPECT_LT(handshake_ms_after("tttaa", 5) + handshake_ms_after("tttaat", 5), 15000);
}

TEST(HandshakeTimeout, is_short_again_when_servers_answer_or_die) {
    EXPECT_EQ(handshake_ms_after("ttttta", 5), 3000);
    EXPECT_EQ(handshake_ms_after("tttttuuu", 5), 3000);
}

TEST(HandshakeTimeout, gives_a_single_server_the_whole_session_timeout) {
    EXPECT_EQ(handshake_ms_after("", 1), 15000);
    EXPECT_EQ(handshake_ms_after("ttt", 1), 15000);
}

}  // namespace
}  // namespace coord
