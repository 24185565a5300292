#include "agent/discovery/sinks/root_sink.hpp"

#include "agent/discovery/sinks/template_sink.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/sink_configs.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace {

using testing::HasSubstr;

// What the helper does is tested with it.
TEST(RootSink, it_renders_by_itself_and_writes_nothing_without_the_helper) {
    const coord::TemporaryDirectory folder;
    boost::asio::io_context io;
    coord::ThreadPool disk(1);
    auto config = support::make_template_sink("edge", TEMPLATES "hosts.mustache", folder / "out");
    const auto own = [&] {
        return std::make_unique<agent::sinks::TemplateSink>(
            io, agent::host::linux_programs(), disk, config);
    };
    const agent::sinks::DesiredSet set{std::make_shared<const agent::sinks::DesiredService>(
        agent::sinks::resize({.name = "web", .instances = {}}, 1))};
    agent::sinks::RootSink sink(io, config, own(), folder / "socket");

    EXPECT_NE(coord::run_task(io, sink.render(set)).value->find("192.0.2.1"), std::string::npos);
    EXPECT_THAT(coord::run_task(io, sink.apply(set)).result.why(),
                HasSubstr((folder / "socket").string()));
    EXPECT_FALSE(std::filesystem::exists(folder / "out"));

    const auto plain = agent::sinks::with_rights(io, config, own());
    EXPECT_FALSE(coord::run_task(io, plain->apply(set)).result.failed());
    config.as_root = true;
    EXPECT_NE(
        dynamic_cast<agent::sinks::RootSink*>(agent::sinks::with_rights(io, config, own()).get()),
        nullptr);
}

}  // namespace
