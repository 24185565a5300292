#include "modules/xds/grpc_session.hpp"

#include <gmock/gmock.h>

#include <vector>

namespace agent::xds {
namespace {

std::string big_endian(std::size_t number, int bytes) {
    std::string out;
    while (bytes-- > 0) out += static_cast<char>(number >> static_cast<unsigned>(8 * bytes));
    return out;
}

std::string http2_frame(char type, char flags, std::size_t stream, const std::string& payload) {
    return big_endian(payload.size(), 3) + type + flags + big_endian(stream, 4) + payload;
}

std::string grpc_message(const std::string& text) { return big_endian(text.size(), 5) + text; }

// Its calls always have one more message.
class GrpcSessionTest : public testing::Test {
protected:
    struct Talker : Call {
        explicit Talker(GrpcSessionTest& of) : test(of) {}
        std::optional<GrpcStatus> receive(std::string_view message) override {
            test.received.emplace_back(message);
            return std::nullopt;
        }
        std::optional<std::string> next_message() override {
            ++test.asked;
            return std::string(test.message_bytes, 'x');
        }
        GrpcSessionTest& test;
    };

    // Each stream gets a window of one byte.
    GrpcSessionTest() {
        feed("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" +
             http2_frame(4, 0, 0, big_endian(4, 2) + big_endian(1, 4)));
    }
    void feed(const std::string& bytes) {
        std::string out;
        ASSERT_TRUE(session.receive(bytes));
        ASSERT_TRUE(session.send(out, SIZE_MAX));
    }
    // POST, http, the path "/", and an authority.
    void open(std::size_t stream) { feed(http2_frame(1, 4, stream, "\x83\x86\x84\x01\1a")); }

    Account account;
    std::vector<std::string> received;
    std::vector<GrpcStatus::Code> refusals;
    std::size_t asked = 0;
    std::size_t message_bytes = 100;
    GrpcSession session{{"/",
                         account,
                         [this](const auto&) { return std::make_unique<Talker>(*this); },
                         [] {},
                         [this](const auto& status) { refusals.push_back(status.code); }}};
};

TEST_F(GrpcSessionTest, messages_may_be_cut_anywhere) {
    open(1);
    const auto bytes = grpc_message("first") + grpc_message("") + grpc_message("third");
    for (const char byte : bytes) feed(http2_frame(0, 0, 1, {byte}));
    feed(http2_frame(0, 0, 1, bytes));

    EXPECT_THAT(received, testing::ElementsAre("first", "", "third", "first", "", "third"));
}

TEST_F(GrpcSessionTest, a_call_is_asked_for_a_message_only_when_the_last_one_is_sent) {
    open(1);
    feed(http2_frame(8, 0, 1, big_endian(104, 4)));
    EXPECT_EQ(asked, 1U);

    feed(http2_frame(8, 0, 1, big_endian(1, 4)));
    EXPECT_EQ(asked, 2U);
}

TEST_F(GrpcSessionTest, unsent_and_unfinished_messages_count_against_the_limit_until_a_reset) {
    Lease others(account, Use::bytes);
    ASSERT_TRUE(others.resize(user_limits.back() - 100'000));
    message_bytes = 100'000;
    open(1);
    message_bytes = 100;
    open(3);
    EXPECT_THAT(refusals, testing::IsEmpty());

    message_bytes = 100'000;
    open(5);
    feed(http2_frame(0, 0, 3, big_endian(100'000, 5)));
    EXPECT_THAT(refusals, testing::SizeIs(2));

    for (const std::size_t stream : {1U, 3U, 5U}) feed(http2_frame(3, 0, stream, big_endian(8, 4)));
    ASSERT_TRUE(others.resize(0));
    EXPECT_EQ(*account.own, Amounts());
}

TEST_F(GrpcSessionTest, a_stream_above_the_limit_is_refused) {
    constexpr auto limit = user_limits[static_cast<std::size_t>(Use::streams)];
    for (std::size_t number = 0; number <= limit; ++number) open(2 * number + 1);

    EXPECT_EQ(asked, limit);
    EXPECT_THAT(refusals, testing::ElementsAre(GrpcStatus::Code::resource_exhausted));
}

}  // namespace
}  // namespace agent::xds
