#include "agent/status/overview/clients.hpp"

#include "agent/base/host/callers.hpp"
#include "tests/support/publications.hpp"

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

    const auto here = find_clients(host::linux_network(), instances, "host1");

    ASSERT_EQ(here.units.size(), 1U) << here.why;
    EXPECT_EQ(here.units[0].connections, 1U);
    EXPECT_EQ(here.units[0].user, host::name_of_user(::geteuid()));
    EXPECT_TRUE(here.callers.empty()) << "they are on this host";
    EXPECT_EQ(find_clients(host::linux_network(), instances, "host2"), Clients{});
}

// A host with the address 10.0.0.1.
class ListedSockets final : public host::Network {
public:
    [[nodiscard]] net::OwnAddresses list_addresses() const override { return {{"10.0.0.1"}}; }
    [[nodiscard]] std::string find_source_address(const std::string& /*other*/) const override {
        return {};
    }
    [[nodiscard]] bool routes_to_loopback(const std::string& /*interface*/) const override {
        return false;
    }
    [[nodiscard]] bool has_container_links() const override { return has_containers; }
    [[nodiscard]] coord::Result<std::vector<host::Listener>>
    list_listeners(host::Transport /*transport*/) const override {
        return std::vector<host::Listener>();
    }
    [[nodiscard]] std::set<std::uint16_t>
    listening_ports(const std::string& /*control_group*/) const override {
        return {};
    }
    [[nodiscard]] std::size_t waiting_connections(std::uint16_t /*port*/) const override {
        return 0;
    }
    [[nodiscard]] coord::Result<void>
    visit_connections(const std::function<void(const host::TcpConnection&)>& visit) const override {
        for (const auto& one : connections) visit(one);
        return {};
    }
    [[nodiscard]] std::optional<std::uint64_t> count_tcp_timeouts() const override { return 0; }
    [[nodiscard]] std::unique_ptr<host::FailedConnects> watch_failed_connects() const override {
        return nullptr;
    }

    std::vector<host::TcpConnection> connections;
    bool has_containers = false;
};

TEST(Clients, the_host_of_an_instance_sees_its_callers_unless_it_may_be_in_a_container) {
    const auto at = [](const char* address, std::uint16_t port) {
        return host::Endpoint(boost::asio::ip::make_address(address), port);
    };
    ListedSockets network;
    network.connections = {
        {.peer = at("10.0.0.7", 1), .own = at("10.0.0.1", 80)},
        {.peer = at("10.0.0.7", 2), .own = at("10.0.0.1", 80)},
        {.peer = at("10.0.0.8", 1), .own = at("10.0.0.1", 80), .is_established = false},
        {.peer = at("10.0.0.9", 1), .own = at("10.0.0.1", 81)}};

    EXPECT_EQ(find_clients(network, {{"10.0.0.1", 80}}, "a"),
              (Clients{.callers = {{"10.0.0.7", 2}}, .is_complete = true}));
    EXPECT_FALSE(find_clients(network, {{"10.0.0.2", 80}}, "a").is_complete);
    network.has_containers = true;
    EXPECT_FALSE(find_clients(network, {{"10.0.0.1", 80}}, "a").is_complete);
}

TEST(Clients, connections_that_no_unit_explains_are_listed_by_their_host) {
    const ClientUnit shop{"shop.service", "www", 8};

    EXPECT_EQ(join_clients({{"a", {shop}}, {"b", {}}}, {{"a", 9}, {"10.0.0.7", 2}}),
              (std::vector<HostClient>{
                  {"a", shop}, {"10.0.0.7", {.connections = 2}}, {"a", {.connections = 1}}}));
}

TEST(Clients, reach_an_instance_at_its_named_ports_too) {
    const auto service = support::make_service(
        "mq",
        {{.node = support::make_node("a", "10.0.0.1"),
          .port = 9000,
          .tagged_addresses = {{"admin", {"", 9001}}, {"wan", {"192.0.2.1", 1}}}}});

    EXPECT_EQ(addresses_of(*service),
              (std::vector<InstanceAddress>{{"10.0.0.1", 9000}, {"10.0.0.1", 9001}}));
}

}  // namespace
}  // namespace agent::overview
