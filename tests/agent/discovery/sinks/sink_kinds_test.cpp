#include "agent/discovery/sinks/sink_kinds.hpp"

#include "agent/discovery/sinks/sink.hpp"
#include "tests/agent/configuration_text.hpp"

#include <gtest/gtest.h>

namespace {

using agent::config::sink_kinds;

TEST(SinkKinds, each_has_a_row_that_makes_it) {
    boost::asio::io_context io;
    coord::ThreadPool disk(1);
    const agent::config::SinkConfig config;
    EXPECT_EQ(agent::sinks::find_row(config.kind).name, "template");

    for (const auto& row : sink_kinds) {
        const auto& makers = agent::sinks::find_row(row.name);
        EXPECT_TRUE(makers.make_for_agent(io, agent::host::linux_programs(), disk, config))
            << row.name;
        EXPECT_TRUE(makers.make_for_root_helper(io, agent::host::linux_programs(), disk, config))
            << row.name;
    }
}

TEST(SinkKinds, the_configuration_reads_each_of_their_keys) {
    const std::string sink = "[[sink]]\n";
    const auto errors = tests::wrong(sink).size();  // It has no name, kind or services.
    const auto is_read = [&](std::string_view key) {
        const auto line = sink + std::string(key) + " = ";
        return tests::wrong(line + "\"/x\"").size() == errors ||
               tests::wrong(line + "[\"/x\"]").size() == errors;
    };

    EXPECT_FALSE(is_read("other"));
    for (const auto& row : sink_kinds) {
        for (const auto key : row.required) EXPECT_TRUE(is_read(key)) << key;
        for (const auto key : row.optional) EXPECT_TRUE(is_read(key)) << key;
    }
}

}  // namespace
