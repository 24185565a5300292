#include "agent/cluster/authority/own_address.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <gtest/gtest.h>

#include <sys/resource.h>

namespace agent::authority {
namespace {

TEST(OwnAddress, is_the_one_from_which_the_other_host_is_reached) {
    EXPECT_EQ(host::linux_network().find_source_address("127.0.0.1"), "127.0.0.1");
}

TEST(OwnAddress, is_unknown_if_no_socket_can_be_opened) {
#ifdef __SANITIZE_ADDRESS__
    GTEST_SKIP() << "UBSan needs a pipe to check an exception";
#endif
    ::rlimit before{};
    ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
    const ::rlimit none{0, before.rlim_max};
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);

    std::string own = "thrown";
    EXPECT_NO_THROW(own = host::linux_network().find_source_address("127.0.0.1"));

    ::setrlimit(RLIMIT_NOFILE, &before);
    EXPECT_EQ(own, "");
}

TEST(OwnAddress, tells_this_host_from_others) {
    EXPECT_TRUE(is_of_this_host(host::linux_network(), "127.0.0.1"));
    EXPECT_FALSE(is_of_this_host(host::linux_network(), "192.0.2.1"));
}

TEST(OwnAddress, a_port_in_use_is_named) {
    using boost::asio::ip::tcp;
    boost::asio::io_context io;
    const tcp::acceptor other(io, {boost::asio::ip::make_address("127.0.0.1"), 0});
    const auto port = other.local_endpoint().port();

    const auto fault = find_port_fault(host::linux_network(), "127.0.0.1", {0, port});

    EXPECT_NE(fault.find("127.0.0.1:" + std::to_string(port)), std::string::npos);
}

}  // namespace
}  // namespace agent::authority
