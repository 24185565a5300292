#include "agent/discovery/registry/retired_host.hpp"

#include "agent/base/host/prober.hpp"
#include "tests/support/running_agent.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>

namespace agent::registry {
namespace {

using coord::run_task;
using coord::run_until;
using std::chrono_literals::operator""ms;

class RetiredHost : public testing::Test {
protected:
    RetiredHost() {
        nearby.start();
        EXPECT_TRUE(nearby.await_settled());
        far_.emplace(
            io_,
            AgentSettings{.connect = address_of(core_), .node = "far", .session_timeout = 1000ms});
        far_->start();
        auto web = test_service("web", "web");
        web.address = "127.0.0.1";
        web.port = acceptor_.local_endpoint().port();
        EXPECT_FALSE(far_->add(web));
        EXPECT_TRUE(run_until(io_, [&] { return answers() == 1; }));
    }
    // In service.
    std::size_t answers() {
        const auto web = nearby.catalog().find_service("web");
        if (!web) return 0;
        return static_cast<std::size_t>(
            std::count_if(web->instances.begin(), web->instances.end(), [](const auto& instance) {
                return instance.health() != Health::critical;
            }));
    }
    // Its node may vanish from the catalog a moment before them.
    bool lose_instances() {
        return run_until(io_, [&] {
            const auto web = nearby.catalog().find_service("web");
            return !web || web->instances.empty();
        });
    }
    bool is_known() { return nearby.catalog().find_node("far") != nullptr; }

    coord::RunningCore core_{quick_core()};
    boost::asio::io_context io_;
    boost::asio::ip::tcp::acceptor acceptor_{io_, {boost::asio::ip::address_v4::loopback(), 0}};
    std::unique_ptr<host::Prober> prober = host::make_linux_prober(io_);
    RunningAgent nearby{io_,
                        {.connect = address_of(core_), .node = "near", .prober = prober.get()}};
    std::optional<RunningAgent> far_;
};

TEST_F(RetiredHost, is_out_of_all_answers_as_soon_as_it_is_disconnected) {
    bool is_done = false;
    coord::spawn(io_, "retire", [&]() -> coord::Task<void> {
        co_await retire_host(nearby.client(), "far", 200ms);
        is_done = true;
    });
    run_until(
        io_, [] { return false; }, 300ms);
    EXPECT_FALSE(is_done) << "its agent undoes it";

    far_->client().abandon();

    ASSERT_TRUE(run_until(io_, [&] { return is_done; }));
    EXPECT_EQ(answers(), 0U);
    ASSERT_TRUE(run_until(io_, [&] { return !is_known(); }));
    EXPECT_TRUE(lose_instances());
}

TEST_F(RetiredHost, is_no_longer_held_if_it_was_lost_before) {
    far_->client().abandon();
    ASSERT_TRUE(run_until(io_, [&] { return !is_known(); }));
    ASSERT_EQ(answers(), 1U) << "it accepts connections";

    run_task(io_, retire_host(nearby.client(), "far", 200ms));

    ASSERT_TRUE(run_until(io_, [&] { return !is_known(); }));
    EXPECT_TRUE(lose_instances());
}

TEST_F(RetiredHost, does_not_concern_a_machine_without_an_agent_that_has_its_name) {
    NodeRecord printer;
    printer.name = "printer";
    printer.address = "127.0.0.1";
    printer.external = true;
    const auto path = node_path("printer");
    ASSERT_TRUE(run_task(
        io_, nearby.client().create(path, encode(printer), coord::CreateMode::persistent)));

    run_task(io_, retire_host(nearby.client(), "printer", 200ms));

    const auto found = run_task(io_, nearby.client().get_data(path));
    ASSERT_TRUE(found);
    EXPECT_EQ(found->stat.version, 0);
}

TEST_F(RetiredHost, is_not_held_by_an_agent_that_did_not_run_meanwhile) {
    catalog::SavedCatalog saved;
    nearby.catalog().save(saved);
    far_->client().abandon();
    run_task(io_, retire_host(nearby.client(), "far", 200ms));

    catalog::Catalog late(nearby.client(), {.prober = prober.get()});
    late.restore(saved);
    ASSERT_EQ(late.find_service("web")->instances.size(), 1U);
    late.start();

    EXPECT_TRUE(run_until(io_, [&] {
        const auto web = late.find_service("web");
        return late.exact_at() && (!web || web->instances.empty());
    }));
    late.stop();
}

TEST_F(RetiredHost, is_in_service_once_it_is_admitted_again) {
    far_->client().abandon();
    run_task(io_, retire_host(nearby.client(), "far", 200ms));
    ASSERT_TRUE(nearby.read(drained_path("far")));

    far_.emplace(io_, AgentSettings{.connect = address_of(core_), .node = "far"});
    far_->start();

    EXPECT_FALSE(far_->add(test_service("web", "web")));
    EXPECT_TRUE(run_until(io_, [&] { return answers() == 1; }));
    EXPECT_TRUE(run_until(io_, [&] { return !nearby.read(drained_path("far")); }));
}

}  // namespace
}  // namespace agent::registry
