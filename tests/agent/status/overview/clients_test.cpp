#include "agent/status/overview/clients.hpp"

#include "agent/base/host/callers.hpp"

#include <boost/asio/io_context.hpp>
#include <gtest/gtest.h>

#include <unistd.h>

namespace agent::overview {
namespace {

TEST(Clients, a_program_belongs_to_its_innermost_unit) {
    EXPECT_EQ(innermost_unit("/system.slice/shop.service/workers"), "shop.service");
    EXPECT_EQ(innermost_unit("/user.slice/user@1000.service/app.slice/sync.service"),
              "sync.service");
    EXPECT_EQ(innermost_unit("/user.slice/session-3.scope"), "session-3.scope");
    EXPECT_EQ(innermost_unit("/batch/7"), "");
    EXPECT_EQ(innermost_unit(""), "");
}

TEST(Clients, the_groups_of_one_unit_are_added_up_and_the_busiest_comes_first) {
    const auto name = [](const host::Opener& opener) {
        return ClientUnit{opener.control_group == 1 ? "a.service" : "b.service", "www"};
    };

    EXPECT_EQ(sum_clients({{.control_group = 1}, {.control_group = 2}, {.control_group = 3}}, name),
              (std::vector<ClientUnit>{{"b.service", "www", 2}, {"a.service", "www", 1}}));
}

TEST(Clients, units_beyond_the_limit_are_summed_up) {
    std::vector<host::Opener> connections(client_units_max + 5);
    for (std::size_t i = 0; i < connections.size(); ++i) connections[i].control_group = i;

    const auto units = sum_clients(connections, [](const host::Opener& opener) {
        return ClientUnit{std::to_string(opener.control_group), "www"};
    });

    EXPECT_EQ(units.size(), client_units_max);
    EXPECT_EQ(units.back(), ClientUnit{.connections = 6});
}

TEST(Clients, another_hosts_loopback_and_the_agents_checks_do_not_count) {
    using boost::asio::ip::tcp;
    boost::asio::io_context io;
    const tcp::acceptor listener(io, {boost::asio::ip::make_address("127.0.0.1"), 0});
    tcp::socket client(io);
    client.connect(listener.local_endpoint());
    tcp::socket check(io, tcp::v4());
    const int on = 1;
    ASSERT_EQ(::setsockopt(check.native_handle(), IPPROTO_IP, IP_FREEBIND, &on, sizeof on), 0);
    check.connect(listener.local_endpoint());
    const std::vector<InstanceAddress> instances{
        {"127.0.0.1", listener.local_endpoint().port(), "host1"}, {"no address", 1}};

    const auto here = find_clients(instances, "host1");

    ASSERT_EQ(here.units.size(), 1U) << here.why;
    EXPECT_EQ(here.units[0].connections, 1U);
    EXPECT_EQ(here.units[0].user, host::name_of_user(::geteuid()));
    EXPECT_EQ(find_clients(instances, "host2"), Clients{});
}

}  // namespace
}  // namespace agent::overview
