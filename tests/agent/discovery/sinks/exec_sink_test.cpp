#include "agent/discovery/sinks/exec_sink.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/sink_configs.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>

namespace {

TEST(ExecSink, the_program_gets_each_set_once_and_again_if_it_fails) {
    const coord::TemporaryDirectory folder;
    boost::asio::io_context io;
    coord::ThreadPool disk(1);
    const auto out = (folder / "out").string();
    const auto config = support::make_exec_sink(
        "edge", {"/bin/sh", "-c", "cat >> " + out + "; ! grep -q fail " + out});
    agent::sinks::ExecSink sink(io, agent::host::linux_programs(), disk, config);
    const auto set_of = [](const std::string& name) {
        return agent::sinks::DesiredSet{std::make_shared<const agent::sinks::DesiredService>(
            agent::sinks::DesiredService{.name = name, .instances = {}})};
    };
    const auto web = set_of("web");
    const auto fail = set_of("fail");
    const auto apply = [&](const auto& set) {
        return coord::run_task(io, sink.apply(set)).result.why();
    };

    EXPECT_EQ(apply(web), "");
    EXPECT_EQ(apply(web), "");
    auto with_stopping_unit = *web.front();
    with_stopping_unit.drained.push_back({"web", "host1"});
    EXPECT_EQ(apply(agent::sinks::DesiredSet{
                  std::make_shared<const agent::sinks::DesiredService>(with_stopping_unit)}),
              "");
    EXPECT_NE(apply(fail), "");
    EXPECT_NE(apply(fail), "");
    EXPECT_NE(apply(web), "");

    std::ifstream in(out);
    const auto line_of = [](const auto& set) {
        return boost::json::serialize(agent::sinks::to_json(set)) + "\n";
    };
    EXPECT_EQ(std::string(std::istreambuf_iterator<char>(in), {}),
              line_of(web) + line_of(fail) + line_of(fail) + line_of(web));
}

}  // namespace
