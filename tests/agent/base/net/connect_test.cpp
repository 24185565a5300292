#include "agent/base/net/connect.hpp"

#include "tests/support/patience.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <gtest/gtest.h>

#include <string>
#include <system_error>

namespace {

namespace asio = boost::asio;
using asio::ip::tcp;

coord::Fallible try_to_connect(const std::string& host,
                               std::uint16_t port,
                               agent::net::Reach reach = agent::net::Reach::all) {
    asio::io_context io;
    tcp::socket socket(io);
    auto tried = coord::failure("never finished");
    coord::spawn(io, "test", [&]() -> coord::Task<void> {
        const agent::net::HostPort to{host, port};
        tried = co_await agent::net::connect(socket, to, reach);
    });
    io.run_for(coord::test_patience);
    return tried;
}

TEST(Connect, an_address_and_localhost_need_no_resolver) {
    asio::io_context io;
    const tcp::acceptor acceptor(io, {asio::ip::address_v4::loopback(), 0});
    const auto port = acceptor.local_endpoint().port();

    EXPECT_FALSE(try_to_connect("127.0.0.1", port).failed());
    EXPECT_FALSE(try_to_connect("localhost", port).failed());
}

TEST(Connect, localhost_is_also_the_ipv6_loopback) {
    asio::io_context io;
    const tcp::acceptor acceptor(io, {asio::ip::address_v6::loopback(), 0});

    EXPECT_FALSE(try_to_connect("localhost", acceptor.local_endpoint().port()).failed());
}

TEST(Connect, a_refusal_has_its_code_and_a_sentence) {
    asio::io_context io;
    tcp::acceptor acceptor(io, {asio::ip::address_v4::loopback(), 0});
    const auto port = acceptor.local_endpoint().port();
    acceptor.close();

    const auto refused = try_to_connect("127.0.0.1", port);

    EXPECT_EQ(refused.code(), std::errc::connection_refused);
    EXPECT_EQ(refused.why(), "connection refused");
}

TEST(Connect, a_name_without_an_address_is_named_in_the_failure) {
    EXPECT_TRUE(try_to_connect("no-such-host.invalid", 80)
                    .why()
                    .starts_with("cannot resolve no-such-host.invalid: "));
}

TEST(Connect, knows_what_trusts_this_host) {
    for (const auto* address : {"169.254.169.254",
                                "169.254.0.1",
                                "::ffff:169.254.169.254",
                                "64:ff9b::a9fe:a9fe",
                                "fe80::1",
                                "fe80::1%lo",
                                "fd00:ec2::254",
                                "fd20:ce::254"}) {
        EXPECT_TRUE(agent::net::trusts_this_host(asio::ip::make_address(address))) << address;
    }
    for (const auto* address : {"127.0.0.1", "10.0.0.1", "::1", "fd00::1"})
        EXPECT_FALSE(agent::net::trusts_this_host(asio::ip::make_address(address))) << address;
}

TEST(Connect, outsiders_do_not_reach_what_trusts_this_host) {
    EXPECT_NE(try_to_connect("fe80::1%lo", 80, agent::net::Reach::outsiders)
                  .why()
                  .find("this host's files"),
              std::string::npos);
    asio::io_context io;
    const tcp::acceptor acceptor(io, {asio::ip::address_v4::loopback(), 0});
    const auto port = acceptor.local_endpoint().port();
    EXPECT_FALSE(try_to_connect("127.0.0.1", port, agent::net::Reach::outsiders).failed());
}

TEST(Connect, knows_the_spellings_of_loopback) {
    for (const auto* host :
         {"127.9.9.9", "0.0.0.0", "::", "::1", "::ffff:127.0.0.1", "LocalHost.", "a.localhost"})
        EXPECT_TRUE(agent::net::spells_loopback(host)) << host;
    for (const auto* host :
         {"", "10.0.0.1", "fd00::1", "notlocalhost", "localhost.example", "127.example"})
        EXPECT_FALSE(agent::net::spells_loopback(host)) << host;
}

TEST(Connect, the_name_of_an_error_loses_its_capital_but_not_its_meaning) {
    EXPECT_EQ(agent::net::sentence(asio::error::connection_refused), "connection refused");
    EXPECT_NE(agent::net::sentence(asio::error::eof),
              asio::error::make_error_code(asio::error::eof).message());
}

}  // namespace
