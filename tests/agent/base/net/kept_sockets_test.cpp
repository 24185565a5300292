#include "agent/base/net/kept_sockets.hpp"

#include "tests/support/temporary_directory.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <gmock/gmock.h>

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

namespace {

using boost::asio::ip::udp;
using testing::ElementsAre;

const auto loopback = boost::asio::ip::make_address("127.0.0.1");

// A store as systemd's: it forgets all sockets of a name at once.
struct Store {
    agent::net::SocketStore doors() {
        return {.keep = [this](const auto& name, int) { calls.push_back("keep " + name); },
                .remove = [this](const auto& name) { calls.push_back("remove " + name); }};
    }
    std::vector<std::string> calls;
};

struct Bound {
    explicit Bound(const char* address = "127.0.0.1") {
        socket.open(boost::asio::ip::make_address(address).is_v4() ? udp::v4() : udp::v6());
        socket.set_option(
            boost::asio::detail::socket_option::boolean<SOL_SOCKET, SO_REUSEPORT>(true));
        socket.bind({boost::asio::ip::make_address(address), 0});
    }
    [[nodiscard]] std::uint16_t port() const { return socket.local_endpoint().port(); }
    [[nodiscard]] std::string name() const { return "udp 127.0.0.1 " + std::to_string(port()); }

    boost::asio::io_context io;
    udp::socket socket{io};
};

TEST(KeptSockets, are_given_to_the_listener_of_their_address) {
    Bound bound;
    Store store;
    const int inherited = ::dup(bound.socket.native_handle());
    agent::net::KeptSockets sockets({{bound.name(), inherited}}, store.doors());

    EXPECT_EQ(sockets.take(SOCK_STREAM, loopback, bound.port()), -1);
    EXPECT_EQ(sockets.take(SOCK_DGRAM, loopback, static_cast<std::uint16_t>(bound.port() + 1)), -1);
    EXPECT_EQ(sockets.take(SOCK_DGRAM, loopback, bound.port()), inherited);
    EXPECT_EQ(sockets.take(SOCK_DGRAM, loopback, bound.port()), -1);

    sockets.keep(inherited);
    sockets.settle();
    EXPECT_THAT(store.calls, ElementsAre("keep " + bound.name()));
    ::close(inherited);
}

TEST(KeptSockets, a_unix_socket_is_taken_only_while_its_file_exists) {
    const coord::TemporaryDirectory directory;
    const auto path = (directory / "a:b.sock").string();
    boost::asio::io_context io;
    boost::asio::local::stream_protocol::acceptor bound(io, {path});
    Store store;
    const int inherited = ::dup(bound.native_handle());
    agent::net::KeptSockets sockets({{"1", inherited}, {"2", ::dup(inherited)}}, store.doors());

    EXPECT_EQ(sockets.take(path), inherited);
    ::unlink(path.c_str());
    EXPECT_EQ(sockets.take(path), -1);

    sockets.keep(inherited);
    sockets.settle();
    EXPECT_THAT(store.calls, ElementsAre("remove 2", testing::EndsWith("/a%3Ab.sock")));
    ::close(inherited);
}

TEST(KeptSockets, that_nobody_listens_on_are_closed_and_forgotten) {
    Bound bound;
    Store store;
    const int used = ::dup(bound.socket.native_handle());
    const int surplus = ::dup(bound.socket.native_handle());
    const int no_socket = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
    agent::net::KeptSockets sockets(
        {{bound.name(), used}, {bound.name(), surplus}, {"odd", no_socket}}, store.doors());

    EXPECT_EQ(sockets.take(SOCK_DGRAM, loopback, bound.port()), used);
    sockets.keep(used);
    sockets.settle();

    EXPECT_EQ(::fcntl(surplus, F_GETFD), -1);
    EXPECT_EQ(::fcntl(no_socket, F_GETFD), -1);
    EXPECT_THAT(store.calls,
                ElementsAre("remove odd", "remove " + bound.name(), "keep " + bound.name()));
    ::close(used);
}

TEST(KeptSockets, a_listener_gives_its_port_to_one_on_all_addresses) {
    using boost::asio::ip::tcp;
    boost::asio::io_context io;
    tcp::acceptor before(io, {loopback, 0});
    const auto port = before.local_endpoint().port();
    Store store;
    const int inherited = ::dup(before.native_handle());
    agent::net::KeptSockets sockets({{"tcp 127.0.0.1", inherited}}, store.doors());

    EXPECT_EQ(sockets.take(SOCK_STREAM, boost::asio::ip::address_v4::any(), port), -1);

    EXPECT_NO_THROW(tcp::acceptor(io, {tcp::v4(), port}));
}

TEST(KeptSockets, of_ipv6_have_names_without_colons) {
    Bound bound("::1");
    Store store;
    agent::net::KeptSockets sockets({}, store.doors());

    sockets.keep(bound.socket.native_handle());
    sockets.settle();

    EXPECT_THAT(store.calls, ElementsAre("keep udp __1 " + std::to_string(bound.port())));
}

}  // namespace
