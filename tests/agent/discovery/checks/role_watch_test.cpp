#include "agent/discovery/checks/role_watch.hpp"

#include "agent/base/host/programs.hpp"
#include "agent/base/model/check.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "coord/proto/records.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_agent.hpp"
#include "tests/support/running_core.hpp"

#include <boost/asio/io_context.hpp>
#include <gtest/gtest.h>

namespace agent::checks {
namespace {

TEST(RoleWatch, reports_a_missing_primary_only_for_agents_that_cannot_find_it_themselves) {
    const coord::RunningCore core{quick_core()};
    boost::asio::io_context io;
    RunningAgent agent{io, {address_of(core)}};
    const CheckRunner runner{io, host::linux_programs(), {}, {}};
    RoleWatch watch{agent.registrar(), runner, agent.catalog()};
    agent.start();
    auto service = test_service("db", "db");
    service.checks.emplace_back(test_ttl_check("role")).tag = "primary";
    ASSERT_FALSE(agent.add(service));
    watch.update_checks({"role"});
    agent.registrar().set_check_status("role", {Health::critical, "replica"});
    ASSERT_TRUE(coord::run_until(io, [&] {
        const auto found = agent.catalog().find_instance("host1", "db");
        return found && !found->record.checks().at(0).status.output.empty();
    }));
    EXPECT_TRUE(watch.problems().empty());

    auto old = test_node("old");
    old.version = "0.4.0";
    ASSERT_TRUE(coord::run_task(
        io, agent.client().create(node_path("old"), encode(old), coord::CreateMode::ephemeral)));

    EXPECT_TRUE(coord::run_until(io, [&] { return watch.problems().size() == 1; }));
}

}  // namespace
}  // namespace agent::checks
