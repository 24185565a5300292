#include "agent/discovery/sinks/root_request.hpp"

#include <gtest/gtest.h>

namespace {

TEST(RootRequest, it_names_a_sink_and_its_instances) {
    const auto web = std::make_shared<const agent::sinks::DesiredService>(
        agent::sinks::resize({.name = "web", .instances = {}}, 2));

    const auto line = encode(agent::sinks::RootRequest{"edge", agent::sinks::DesiredSet{web}});
    const auto read = agent::sinks::parse_root_request(line);

    EXPECT_EQ(line.find('\n'), std::string::npos);
    ASSERT_TRUE(read && read->set && read->set->size() == 1);
    EXPECT_EQ(read->sink, "edge");
    EXPECT_EQ(*read->set->front(), *web);
}

TEST(RootRequest, without_instances_it_asks_for_a_reload) {
    const auto read =
        agent::sinks::parse_root_request(encode(agent::sinks::RootRequest{"edge", {}}));

    ASSERT_TRUE(read);
    EXPECT_FALSE(read->set);
}

TEST(RootRequest, anything_else_is_refused) {
    for (const auto* line : {"",
                             "edge",
                             "[]",
                             "{}",
                             R"({"sink":1})",
                             R"({"sink":"edge","services":1})",
                             R"({"sink":"edge","services":[{"name":"web"}]})",
                             R"({"sink":"edge","services":[{"name":"web","instances":[{}]}]})"})
        EXPECT_FALSE(agent::sinks::parse_root_request(line)) << line;
}

TEST(RootRequest, the_answer_is_an_outcome) {
    const agent::sinks::Outcome outcome{.result = coord::failure("no \"disk\""),
                                        .overwrote = true,
                                        .is_old_served = true,
                                        .is_confirmed = true,
                                        .note = "look"};

    const auto read = agent::sinks::parse_outcome(encode(outcome));

    ASSERT_TRUE(read);
    EXPECT_EQ(read->result.why(), "no \"disk\"");
    EXPECT_TRUE(read->overwrote);
    EXPECT_TRUE(read->is_old_served);
    EXPECT_TRUE(read->is_confirmed);
    EXPECT_EQ(read->note, "look");
    EXPECT_FALSE(agent::sinks::parse_outcome(""));
    EXPECT_FALSE(agent::sinks::parse_outcome(R"({"error":1})"));
}

}  // namespace
