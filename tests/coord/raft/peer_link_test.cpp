#include "coord/raft/peer_link.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/stream_pair.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace coord {
namespace {

constexpr MemberId linked{7};

class PeerLinkTest : public testing::Test {
protected:
    PeerLinkTest() { link->start(); }
    ~PeerLinkTest() override { link->close(); }

    std::string ended() {
        EXPECT_TRUE(run_until(io, [&] { return !ends.empty(); }));
        return ends.empty() ? std::string("not") : ends.front();
    }
    void say(const std::string& bytes) { EXPECT_FALSE(run_task(io, pair.dialled->write(bytes))); }

    boost::asio::io_context io;
    const StreamPair pair{io};
    PeerCounters counters;
    std::vector<Message> messages;
    std::string_view wrong;  // the listener's error for each message
    std::vector<std::string> app_messages;
    std::vector<std::string> ends;
    const std::shared_ptr<PeerLink::Host> host = std::make_shared<PeerLink::Host>(PeerLink::Host{
        io,
        counters,
        std::size_t{1} << 20U,
        [this](const Message& message) {
            messages.push_back(message);
            return wrong;
        },
        [this](MemberId, std::string_view message) { app_messages.emplace_back(message); },
        [this](PeerLink&, std::string_view why) { ends.emplace_back(why); },
        nullptr});
    const std::shared_ptr<PeerLink> link = std::make_shared<PeerLink>(host, pair.accepted, linked);
};

Message vote(MemberId candidate) {
    return {MemberId{1}, Term{3}, RequestVote{candidate, Index{5}, Term{2}, false, true}};
}

TEST_F(PeerLinkTest, messages_are_delivered_with_the_peers_id) {
    std::string bytes;
    encode_message(vote(linked), bytes);
    encode_app_message("a message", bytes);

    say(bytes);

    ASSERT_TRUE(run_until(io, [&] { return !app_messages.empty(); }));
    ASSERT_EQ(messages.size(), 1U);
    EXPECT_EQ(messages[0].peer, linked);
    EXPECT_EQ(app_messages[0], "a message");
    EXPECT_EQ(counters.frames_received.value(), 2U);
}

TEST_F(PeerLinkTest, messages_of_one_turn_are_sent_in_one_write) {
    for (int i = 0; i < 50; ++i) link->send(vote(MemberId{1}));
    EXPECT_TRUE(link->send_app_message("a message"));

    for (int i = 0; i < 50; ++i) {
        EXPECT_EQ(run_task(io, pair.dialled->read_frame()).value().type, FrameType::message);
    }
    EXPECT_EQ(run_task(io, pair.dialled->read_frame()).value().content, "a message");
    EXPECT_EQ(counters.writes.value(), 1U);
}

TEST_F(PeerLinkTest, app_messages_may_use_only_half_of_the_queue) {
    const std::string half(std::size_t{500} << 10U, 'x');

    EXPECT_TRUE(link->send_app_message(half));
    EXPECT_FALSE(link->send_app_message(half));
    EXPECT_TRUE(link->is_open());
}

TEST_F(PeerLinkTest, ends_when_the_peer_closes) {
    pair.dialled->close();

    EXPECT_NE(ended(), "");
    EXPECT_FALSE(link->is_open());
}

TEST_F(PeerLinkTest, ends_when_the_peer_requests_a_vote_for_another_member) {
    std::string bytes;
    encode_message(vote(MemberId{8}), bytes);
    say(bytes);

    EXPECT_NE(ended(), "");
    EXPECT_EQ(counters.refused[PeerRefusal::malformed].value(), 1U);
    EXPECT_TRUE(messages.empty());
}

TEST_F(PeerLinkTest, ends_at_a_refused_message_and_reports_why) {
    wrong = "no such entry";
    std::string bytes;
    encode_message(vote(linked), bytes);
    say(bytes);

    EXPECT_EQ(ended(), "no such entry");
    EXPECT_EQ(counters.refused[PeerRefusal::malformed].value(), 1U);
}

TEST_F(PeerLinkTest, ends_at_an_unexpected_frame) {
    std::string bytes;
    encode_chunk("of a snapshot", bytes);
    say(bytes);

    EXPECT_NE(ended(), "");
    EXPECT_EQ(counters.refused[PeerRefusal::malformed].value(), 1U);
}

TEST_F(PeerLinkTest, ends_at_invalid_bytes) {
    say("GET / HTTP/1.1\r\n\r\n");

    EXPECT_NE(ended(), "");
    EXPECT_EQ(counters.refused[PeerRefusal::malformed].value(), 1U);
}

}  // namespace
}  // namespace coord
