#include "coord/raft/peer_greeting.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/stream_pair.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace coord {
namespace {

using testing::HasSubstr;

Hello sample_hello(std::string address) {
    Hello hello;
    hello.id = MemberId{7};
    hello.address = std::move(address);
    return hello;
}

// Returns the result for a peer that sends these bytes first.
HelloResult result_of(const std::string& sent) {
    boost::asio::io_context io;
    const StreamPair pair(io);
    EXPECT_FALSE(run_task(io, pair.dialled->write(sent)));
    return run_task(io, await_hello(pair.accepted, nullptr));
}

TEST(PeerGreeting, a_hello_is_accepted) {
    std::string sent;
    encode_hello(sample_hello("127.0.0.1:1"), sent);

    EXPECT_EQ(std::get<Hello>(result_of(sent)), sample_hello("127.0.0.1:1"));
}

TEST(PeerGreeting, anything_else_is_malformed) {
    std::string message;
    encode_app_message("hello", message);
    std::string nowhere;
    encode_hello(sample_hello("nowhere"), nowhere);
    for (const auto& sent : {std::string("GET / HTTP/1.1\r\n\r\n"), message, nowhere}) {
        EXPECT_EQ(std::get<HelloFailure>(result_of(sent)).reason, PeerRefusal::malformed);
    }
}

TEST(PeerGreeting, the_reason_for_a_refusal_is_made_printable) {
    std::string refusal;
    encode_refusal("no\nreason", refusal);

    const auto result = result_of(refusal);

    EXPECT_EQ(std::get<HelloFailure>(result).reason, std::nullopt);
    EXPECT_THAT(std::get<HelloFailure>(result).why, HasSubstr("no\\nreason"));
}

TEST(PeerGreeting, the_hello_that_is_sent_was_made_after_connecting) {
    namespace ip = boost::asio::ip;
    boost::asio::io_context io;
    ip::tcp::acceptor acceptor(io, {ip::address_v4::loopback(), 0});
    const auto address = "127.0.0.1:" + std::to_string(acceptor.local_endpoint().port());
    const auto stream = std::make_shared<PeerStream>(io, test_patience);
    const auto make_hello = [&] {
        return sample_hello(stream->is_open() ? "127.0.0.1:2" : "127.0.0.1:1");
    };

    run_task(io, exchange_hellos(stream, nullptr, address, make_hello, std::chrono::seconds(0)));

    const auto accepted = std::make_shared<PeerStream>(acceptor.accept(), test_patience);
    EXPECT_EQ(std::get<Hello>(run_task(io, await_hello(accepted, nullptr))).address, "127.0.0.1:2");
}

TEST(PeerGreeting, an_invalid_address_is_not_dialled) {
    boost::asio::io_context io;
    const auto stream = std::make_shared<PeerStream>(io, std::chrono::seconds(1));
    const auto make_hello = [] { return sample_hello("a:1"); };

    const auto result = run_task(io, exchange_hellos(stream, nullptr, "nowhere", make_hello, {}));

    EXPECT_TRUE(std::holds_alternative<HelloFailure>(result));
    EXPECT_FALSE(stream->is_open());
}

}  // namespace
}  // namespace coord
