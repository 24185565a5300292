#include "agent/status/diagnosis/witness.hpp"

#include "tests/support/publications.hpp"
#include "tests/support/running_agent.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
#include <gtest/gtest.h>

namespace agent::diagnosis {
namespace {

using boost::asio::ip::tcp;
using coord::run_task;
using coord::run_until;

tcp::endpoint on_loopback() { return {boost::asio::ip::address_v4::loopback(), 0}; }

TEST(TryPort, tells_open_ports_from_closed_ones) {
    boost::asio::io_context io;
    const auto prober = host::make_linux_prober(io);
    tcp::acceptor open(io, on_loopback());
    tcp::acceptor closed(io, on_loopback());
    const auto port = closed.local_endpoint().port();
    closed.close();
    const auto look = [&](const std::string& host, std::uint16_t to, const std::string& near) {
        return run_task(io, try_port(*prober, {host, to}, near));
    };

    EXPECT_EQ(look("127.0.0.1", open.local_endpoint().port(), "127.0.0.1"), Port::open);
    EXPECT_EQ(look("127.0.0.1", port, "127.0.0.1"), Port::refused);
    EXPECT_EQ(look("127.0.0.1", port, "10.0.0.1"), Port::untried) << "another host's loopback";
    EXPECT_EQ(look("127.0.0.1", 0, "127.0.0.1"), Port::untried);
}

TEST(Witness, concludes_nothing_from_a_closed_tcp_port_that_no_check_uses) {
    using boost::asio::ip::udp;
    boost::asio::io_context io;
    const auto prober = host::make_linux_prober(io);
    coord::Client client(io, {.connect = "127.0.0.1:1", .resume = {}});  // It is never started.
    tcp::socket reserved(io, on_loopback());                             // It does not listen.
    const auto port = reserved.local_endpoint().port();
    const IllList ill;
    bool is_checked = false;
    Witness witness(
        client,
        host::linux_network(),
        *prober,
        ill,
        {.node = "host1",
         .address = "127.0.0.1",
         .look_at_process = [&](const auto&, auto& saw) { saw.is_port_checked = is_checked; },
         .find_full_disk = {}});
    const auto look = [&] { return run_task(io, witness.examine("dns", {"127.0.0.1", port})); };
    {
        const udp::socket service(io, {boost::asio::ip::address_v4::loopback(), port});
        EXPECT_EQ(look(), Sighting{});
    }
    EXPECT_EQ(look(), Sighting{.is_port_unused = true});
    is_checked = true;
    EXPECT_EQ(look().port, Port::refused);
}

// An agent on host1 with an ill instance, whose process accepts no connection.
TEST(Witness, reports_what_it_sees_of_its_own_host) {
    coord::RunningCore core(quick_core());
    boost::asio::io_context io;
    const auto prober = host::make_linux_prober(io);
    coord::Client client(io, {.connect = address_of(core), .resume = {}});
    tcp::acceptor stopped(io, on_loopback());
    const auto port = stopped.local_endpoint().port();
    IllList ill;
    auto process = Process::runs;
    Witness witness(client,
                    host::linux_network(),
                    *prober,
                    ill,
                    {.node = "host1",
                     .address = "127.0.0.1",
                     .look_at_process = [&](const auto&, auto& saw) { saw.process = process; },
                     .find_full_disk = []() -> coord::Task<std::string> { co_return "full"; }});
    client.on_state([&](auto state) { witness.on_session_state(state); });
    client.start();
    const auto host = support::make_node("host1", "127.0.0.1");
    auto service =
        *support::make_service("web", {{.node = host, .port = port, .health = Health::critical}});
    support::change_record(support::edit(service)->at(0), [](auto& record) {
        Check check;
        check.status.output = "timed out";
        record.checks = {check};
    });
    auto step = support::publication(1);
    step.nodes = {{nullptr, host}};
    step.services = {{nullptr, std::make_shared<const catalog::ServiceView>(service)}};
    const auto read = [&] {
        const auto znode = run_task(io, client.get_data("/roster/witnesses/host1"));
        return znode ? decode_report(znode->data).value : std::nullopt;
    };

    ill.publish(step);
    witness.publish(step);

    std::optional<Report> report;
    ASSERT_TRUE(run_until(io, [&] { return (report = read()).has_value(); }));
    const Sighting expected{
        "web", "web-1", "host1", Port::open, Process::runs, "", "full", true, false, port};
    EXPECT_EQ(report->saw, std::vector{expected});

    process = Process::ended;
    support::change_record(support::edit(service)->at(0),
                           [](auto& record) { record.checks[0].status.output = "refused"; });
    step.services = {
        {step.services[0].after, std::make_shared<const catalog::ServiceView>(service)}};
    const auto changed = std::chrono::steady_clock::now();
    ill.publish(step);
    witness.publish(step);
    EXPECT_TRUE(run_until(io, [&] { return read().value().saw.at(0).process == process; }));
    EXPECT_LT(std::chrono::steady_clock::now() - changed, std::chrono::seconds(8))
        << "a new complaint does not wait for the next round";

    step.services = {{step.services[0].after, nullptr}};
    ill.publish(step);
    witness.publish(step);
    EXPECT_TRUE(run_until(io, [&] { return !read(); })) << "there is nothing more to say";
    witness.stop();
    client.abandon();
}

}  // namespace
}  // namespace agent::diagnosis
