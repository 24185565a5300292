// Whole agents on one thread, built as in the program. Only their core and their files are real.
#include "agent/main/agent.hpp"

#include "agent/base/config/config.hpp"
#include "agent/base/config/file.hpp"
#include "agent/base/host/ending.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/discovery/catalog/remote_tree.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "coord/base/async.hpp"
#include "coord/base/reporter.hpp"
#include "modules/list.hpp"
#include "tests/agent/main/fake_host.hpp"
#include "tests/support/patience.hpp"
#include "tests/support/running_core.hpp"
#include "tests/support/temporary_directory.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <utility>
#include <variant>

namespace agent::main {
namespace {

struct RunningHost {
    std::shared_ptr<coord::Reporter> reporter;
    tests::FakeHost host{};
    tests::FakeFaces faces{};
    std::unique_ptr<Agent> agent = {};

    [[nodiscard]] std::ptrdiff_t count_serving(const std::string& service) {
        const auto& instances = catalog::instances_of(faces.services[service].get());
        return std::ranges::count_if(instances, &catalog::InstanceView::is_healthy);
    }
    [[nodiscard]] bool has_problem(const std::string& name) const {
        return std::ranges::count(faces.problems_of_host, name, &Problem::name) > 0;
    }
};

class WholeAgents : public testing::Test {
protected:
    void TearDown() override {
        for (auto& each : hosts)
            if (each.agent) stop(each, host::Ending::restarts);
    }

    RunningHost& add_host(const std::string& name) {
        auto& added = hosts.emplace_back();
        added.reporter = std::make_shared<coord::Reporter>(name);
        return added;
    }

    config::Config configure(const RunningHost& one, const std::string& more) {
        const auto folder = directory / one.reporter->node();
        const auto text = fmt::format(R"(
            node = "{}"
            data_dir = "{}"
            coord.connect = "127.0.0.1:{}"
            catalog.follow = "all"
            dns.name_links = false
            {})",
                                      one.reporter->node(),
                                      folder.string(),
                                      core.port(),
                                      more);
        auto config =
            std::get<config::Config>(config::parse_config({{folder / "roster.toml", text}}));
        config::complete(config);
        return config;
    }

    void start(RunningHost& one, const std::string& settings = {}) {
        const coord::ReporterScope scope(one.reporter);
        Process process{modules::program(), one.faces, {}, [](const auto& why) { FAIL() << why; }};
        // NOLINTNEXTLINE(modernize-make-unique): an agent cannot be moved.
        one.agent.reset(new Agent(
            build_agent(one.host.environment(), std::move(process), configure(one, settings))));
        one.agent->start();
    }

    void finish(RunningHost& one, std::function<coord::Task<void>()> work) {
        bool is_done = false;
        coord::spawn(one.host.io, "test", [&]() -> coord::Task<void> {
            co_await work();
            is_done = true;
        });
        EXPECT_TRUE(run_until([&] { return is_done; }));
    }

    void stop(RunningHost& one, host::Ending ending) {
        finish(one, [&] { return one.agent->stop(ending); });
        one.agent->join();
        one.agent.reset();
    }

    bool run_until(const std::function<bool()>& is_done) {
        const auto deadline = std::chrono::steady_clock::now() + coord::test_patience;
        while (std::chrono::steady_clock::now() < deadline) {
            for (auto& each : hosts) {
                if (!each.agent) continue;
                const coord::ReporterScope scope(each.reporter);
                each.host.io.restart();
                each.host.io.run_one_for(std::chrono::milliseconds(1));
                if (is_done()) return true;
            }
        }
        return false;
    }

    const coord::TemporaryDirectory directory;
    const coord::RunningCore core;
    std::list<RunningHost> hosts;
    RunningHost& one = add_host("one");
    RunningHost& two = add_host("two");
    const std::string web = "[[service]]\nname = 'web'\nport = 8080\n";
};

TEST_F(WholeAgents, an_instance_leaves_the_other_hosts_answers_while_its_port_is_closed) {
    one.host.ports = {8080};
    start(one, web);
    start(two);
    ASSERT_TRUE(run_until([&] { return two.count_serving("web") == 1; }));
    // Only a port that was seen open can close.
    ASSERT_TRUE(
        run_until([&] { return one.faces.registrar->services().at("web").seen_port.was_open; }));

    one.host.ports.clear();
    ASSERT_TRUE(run_until([&] { return two.count_serving("web") == 0; }));

    one.host.ports = {8080};
    ASSERT_TRUE(run_until([&] { return two.count_serving("web") == 1; }));

    stop(one, host::Ending::leaves);
    EXPECT_TRUE(run_until([&] { return two.count_serving("web") == 0; }));
}

TEST_F(WholeAgents, each_runs_the_programs_of_its_own_host) {
    const auto checked = web + "[[service.check]]\nargs = ['healthy']\ninterval = '1s'\n";
    one.host.exit_codes["healthy"] = two.host.exit_codes["healthy"] = 0;
    start(one, checked);
    start(two, checked);
    ASSERT_TRUE(run_until([&] { return one.count_serving("web") == 2; }));

    two.host.exit_codes["healthy"] = 2;

    EXPECT_TRUE(run_until([&] { return one.count_serving("web") == 1; }));
}

TEST_F(WholeAgents, each_has_its_own_faults_and_disks) {
    two.host.free_bytes = 0;
    start(one, "access_control = 'off'\nhttp.listen = ['0.0.0.0:8500']");
    start(two);

    ASSERT_TRUE(
        run_until([&] { return one.has_problem("access_open") && two.has_problem("disk_full"); }));

    EXPECT_FALSE(one.has_problem("disk_full"));
    EXPECT_FALSE(two.has_problem("access_open"));
}

TEST_F(WholeAgents, a_reload_registers_what_is_new) {
    start(one);
    start(two);
    ASSERT_TRUE(run_until([&] { return one.agent->status().is_ready(); }));

    finish(one, [&]() -> coord::Task<void> {
        auto next = configure(one, web);
        const auto done = co_await one.agent->reload(std::move(next));
        EXPECT_EQ(done.failure, "");
    });

    EXPECT_TRUE(run_until([&] { return two.count_serving("web") == 1; }));
}

}  // namespace
}  // namespace agent::main
