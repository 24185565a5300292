#include "agent/status/diagnosis/investigation.hpp"

#include "tests/support/publications.hpp"
#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

namespace agent::diagnosis {
namespace {

using coord::run_task;
using coord::run_until;

// The master's part of an agent, and a catalog with an ill instance on host2.
class InvestigationTest : public testing::Test {
protected:
    InvestigationTest() {
        bulletins.subscribe([this](const auto& now) { investigation.publish(*now); });
        bulletins.start();
        client.start();
        auto service = *support::make_service("web", {{.node = host2, .health = Health::critical}});
        support::change_record(support::edit(service)->at(0), [](auto& record) {
            Check check;
            check.definition.id = "http";
            check.status.output = "timed out";
            record.checks = {check};
        });
        step.nodes = {{nullptr, host1}, {nullptr, host2}};
        step.services = {{nullptr, std::make_shared<const catalog::ServiceView>(service)}};
        ill.publish(step);
        investigation.publish(step);
    }
    ~InvestigationTest() override {
        investigation.stop();
        bulletins.stop();
        client.abandon();
    }

    void begin() {
        const auto fence = coord::Zxid{static_cast<std::int64_t>(client.last_zxid()) + 1};
        bulletins.begin(fence);
        investigation.begin();
    }
    [[nodiscard]] const std::vector<bulletins::Finding>& found() const {
        return bulletins.now().ill.findings;
    }

    coord::RunningCore core{quick_core()};
    boost::asio::io_context io;
    coord::Client client{io, {.connect = address_of(core), .resume = {}}};
    IllList ill;
    bulletins::BulletinStore bulletins{client, "host1"};
    bool is_full = false;
    int stepped_down = 0;
    Investigation investigation{client,
                                ill,
                                bulletins,
                                {.node = "host1",
                                 .clock_ms = [] { return 1000; },
                                 .has_full_disk = [this] { return is_full; },
                                 .step_down = [this] { ++stepped_down; }}};
    std::shared_ptr<const catalog::NodeView> host1 = support::make_node("host1", "10.0.0.1");
    std::shared_ptr<const catalog::NodeView> host2 = support::make_node("host2", "10.0.0.2");
    catalog::Publication step = support::publication(1);
};

TEST_F(InvestigationTest, tells_all_agents_the_cause) {
    const Report report{{{.service = "web",
                          .instance = "web-1",
                          .host = "host2",
                          .port = Port::open,
                          .is_late = true,
                          .asked = 8080}}};
    ASSERT_TRUE(run_task(io, client.ensure_path(std::string(witnesses_root))));
    ASSERT_TRUE(run_task(
        io,
        client.create("/roster/witnesses/host2", encode(report), coord::CreateMode::persistent)));

    begin();

    ASSERT_TRUE(run_until(io, [&] { return !found().empty(); }));
    EXPECT_EQ(found()[0].kind, bulletins::FindingKind::hung);
    EXPECT_EQ(found()[0].id, "web/web-1@host2");
    EXPECT_EQ(stepped_down, 0);

    investigation.end();  // The next master takes over.
    begin();
    step.services = {{step.services[0].after, nullptr}};
    ill.publish(step);
    investigation.publish(step);
    EXPECT_TRUE(run_until(io, [&] { return found().empty(); }));
}

TEST_F(InvestigationTest, a_master_with_a_full_disk_hands_over_once) {
    is_full = true;
    begin();
    ASSERT_TRUE(run_until(io, [&] { return stepped_down == 1; }));
    investigation.end();
    begin();
    EXPECT_FALSE(run_until(
        io, [&] { return stepped_down == 2; }, std::chrono::seconds(1)));
}

TEST_F(InvestigationTest, a_master_whose_check_fails_hands_over_unless_all_hosts_are_ill) {
    const auto fail = [](const catalog::NodeView& host) {
        auto now = std::make_shared<catalog::NodeView>(host);
        now->record.checks = {{.definition = {}, .status = {Health::critical, "too hot"}}};
        return now;
    };
    step.services.clear();
    step.nodes = {{host1, fail(*host1)}, {host2, fail(*host2)}};
    ill.publish(step);
    begin();
    ASSERT_TRUE(run_until(io, [&] { return !found().empty(); }));
    EXPECT_EQ(stepped_down, 0);

    step.nodes = {{step.nodes[1].after, host2}};
    ill.publish(step);
    investigation.publish(step);
    EXPECT_TRUE(run_until(io, [&] { return stepped_down == 1; }));
}

}  // namespace
}  // namespace agent::diagnosis
