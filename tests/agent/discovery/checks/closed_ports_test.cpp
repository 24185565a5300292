#include "agent/discovery/checks/closed_ports.hpp"

#include <gtest/gtest.h>

namespace agent::checks {
namespace {

class ClosedPortsTest : public testing::Test {
protected:
    using SeenPort = registry::SeenPort;
    static constexpr std::int64_t begin_ms = 1'000'000;

    ClosedPortsTest() {
        web().id = "web";
        web().port = 80;
    }

    ServiceDefinition& web() { return service.definition; }
    SeenPort& seen() { return service.seen_port; }
    void listen(const char* address, bool is_tcp = true) {
        network.listeners[80].push_back(
            {boost::asio::ip::make_address(address), false, 80, is_tcp});
    }
    SeenPort review_at(std::int64_t ms) {
        const ClosedPorts::Moment at{time_at(ms), begin_ms + ms};
        return take(ports.review(services(), node, network, at));
    }
    SeenPort review_only_at(std::set<std::string> ids, std::int64_t ms) {
        const ClosedPorts::Moment at{time_at(ms), begin_ms + ms};
        return take(ports.review(std::move(ids), services(), node, network, at));
    }
    [[nodiscard]] registry::LocalServices services() const {
        registry::LocalServices all;
        all.put("web", service);
        return all;
    }
    SeenPort take(const ClosedPorts::Changes& changes) {
        if (changes.contains("web")) seen() = changes.at("web");
        return seen();
    }
    void listen_and_close_at(std::int64_t ms) {
        listen("0.0.0.0");
        review_at(ms - 1);
        network.listeners.clear();
        review_at(ms);
    }
    static ClosedPorts::Time time_at(std::int64_t ms) {
        return ClosedPorts::Time(std::chrono::milliseconds(ms));
    }

    ClosedPorts ports;
    registry::LocalService service;
    std::string node = "10.0.0.5";
    HostNetwork network{.addresses = {{"127.0.0.1", 8, "lo"}, {"10.0.0.5", 24, "eth0"}}};
    const SeenPort open{.was_open = true};
};

TEST_F(ClosedPortsTest, a_port_is_closed_by_the_second_list_and_opens_by_the_first) {
    listen_and_close_at(100);
    EXPECT_EQ(seen(), open);
    EXPECT_EQ(ports.due(), time_at(125));

    EXPECT_EQ(review_at(125), (SeenPort{true, begin_ms + 100, true}));
    EXPECT_EQ(ports.due(), time_at(2'100));
    EXPECT_EQ(review_at(2'100), (SeenPort{true, begin_ms + 100, false}));
    EXPECT_EQ(ports.due(), ClosedPorts::Time::max());

    listen("10.0.0.5");
    EXPECT_EQ(review_at(3'600'000), open);
}

TEST_F(ClosedPortsTest, a_registration_is_reviewed_alone_and_deadlines_still_come) {
    review_at(0);
    listen("0.0.0.0");
    EXPECT_EQ(review_only_at({"db"}, 10), SeenPort());
    EXPECT_EQ(review_only_at({"web"}, 20), open);

    listen_and_close_at(100);
    EXPECT_EQ(review_only_at({"db"}, 110), open);
    EXPECT_EQ(ports.due(), time_at(125));
    EXPECT_EQ(review_only_at({}, 125), (SeenPort{true, begin_ms + 100, true}));
    EXPECT_EQ(ports.due(), time_at(2'100));
}

TEST_F(ClosedPortsTest, single_lists_without_the_socket_change_nothing) {
    listen_and_close_at(100);
    listen_and_close_at(200);

    EXPECT_EQ(seen(), open);
}

TEST_F(ClosedPortsTest, one_list_is_enough_at_the_start) {
    seen() = open;

    EXPECT_EQ(review_at(0), (SeenPort{true, begin_ms, false}));
}

TEST_F(ClosedPortsTest, only_a_tcp_socket_at_the_published_address_is_seen) {
    listen("127.0.0.1");
    listen("0.0.0.0", false);
    EXPECT_EQ(review_at(0), SeenPort());
    web().address = "127.0.0.2";
    EXPECT_EQ(review_at(1), SeenPort());

    listen("0.0.0.0");
    for (const auto* elsewhere : {"10.0.0.6", "db.example.com"}) {
        web().address = elsewhere;
        EXPECT_EQ(review_at(2), SeenPort());
    }
    web().address = "";
    node = "203.0.113.5";  // behind NAT
    EXPECT_EQ(review_at(3), open);
}

TEST_F(ClosedPortsTest, the_metadata_exempts_a_service) {
    listen_and_close_at(100);
    review_at(200);

    web().meta["check-listener"] = "false";

    EXPECT_EQ(review_at(300), SeenPort());
}

TEST_F(ClosedPortsTest, an_ephemeral_service_expires_after_ten_seconds_in_a_row) {
    web().ephemeral = true;
    listen_and_close_at(100);
    review_at(9'000);
    listen_and_close_at(9'500);

    EXPECT_FALSE(review_at(19'499).has_expired);
    EXPECT_TRUE(review_at(19'500).has_expired);
    listen("0.0.0.0");
    EXPECT_EQ(review_at(20'000), open);
}

TEST_F(ClosedPortsTest, an_ephemeral_service_has_five_minutes_after_each_registration) {
    web().ephemeral = true;
    review_at(0);
    EXPECT_EQ(ports.due(), time_at(300'000));
    listen_and_close_at(1'000);

    seen().renewed_ms = begin_ms + 9'000;
    review_at(9'000);

    EXPECT_FALSE(review_at(308'999).has_expired);
    EXPECT_NE(seen().closed_ms, 0);
    EXPECT_TRUE(review_at(309'000).has_expired);
}

TEST_F(ClosedPortsTest, an_ephemeral_udp_service_stays_while_it_has_its_socket) {
    web().ephemeral = true;
    listen("0.0.0.0", false);
    review_at(0);
    EXPECT_EQ(review_at(400'000), SeenPort());

    network.listeners.clear();
    review_at(500'000);

    EXPECT_TRUE(review_at(800'000).has_expired);
}

TEST_F(ClosedPortsTest, an_ephemeral_service_stays_while_its_address_may_lead_to_a_listener) {
    web().ephemeral = true;
    listen("0.0.0.0");
    std::int64_t ms = 0;
    const auto expires_at = [&](const char* address) {
        web().address = address;
        review_at(ms);
        return review_at(ms += 300'000).has_expired;
    };

    EXPECT_FALSE(expires_at("host1.example.com"));
    EXPECT_FALSE(expires_at("203.0.113.5"));
    EXPECT_TRUE(expires_at("10.0.0.6")) << "a neighbour";
    EXPECT_FALSE(expires_at("host1.example.com"));
    network.listeners.clear();
    EXPECT_TRUE(expires_at("host1.example.com"));
}

}  // namespace
}  // namespace agent::checks
