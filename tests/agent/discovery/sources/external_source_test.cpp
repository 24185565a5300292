#include "agent/discovery/sources/external_source.hpp"

#include "agent/base/model/service.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_agent.hpp"
#include "tests/support/running_core.hpp"

#include <boost/asio/io_context.hpp>
#include <gtest/gtest.h>

#include <string>

namespace agent::sources {
namespace {

TEST(ExternalSource, restores_znodes_that_were_removed_before_its_catalog_has_read_them) {
    coord::RunningCore core{quick_core()};
    coord::RunningCore other_core{quick_core()};
    boost::asio::io_context io;
    RunningAgent agent{io, {address_of(core)}};
    RunningAgent unaware{io, {address_of(other_core)}};  // Its catalog never shows the writes.
    agent.start();
    unaware.start();
    ASSERT_TRUE(agent.await_settled() && unaware.await_settled());
    ExternalSource source(
        agent.client(), agent.registrar(), unaware.catalog(), {"pods", "kubernetes", "all"});
    InstanceRecord instance;
    instance.service = test_service("web", "web-a");
    const auto path = instance_path("web", "web-a", "pods");
    const auto both_exist = [&] { return agent.read(path) && agent.read(node_path("pods")); };
    source.take({{path, instance}}, true);
    source.start([&] { source.set_current("127.0.0.1"); });
    ASSERT_TRUE(coord::run_until(io, both_exist));

    ASSERT_TRUE(coord::run_task(io, agent.client().remove(path)));
    ASSERT_TRUE(coord::run_task(io, agent.client().remove(node_path("pods"))));

    EXPECT_TRUE(coord::run_until(io, both_exist));
    source.stop();
}

}  // namespace
}  // namespace agent::sources
