#include "agent/cluster/keys/kv_generations.hpp"

#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

namespace agent::keys {
namespace {

// The published values of FNV-1a for "a" and "foobar" are 0xaf63dc4c8601ec8c and 0x85944171f73967e8.
TEST(KvGenerations, a_key_has_the_same_one_in_all_releases) {
    EXPECT_EQ(generation_path("a"), "/roster/generations/996");
    EXPECT_EQ(generation_path("foobar"), "/roster/generations/968");
}

TEST(KvGenerations, only_their_checks_get_the_versions_that_were_read) {
    std::vector<coord::Op> ops{coord::CheckOp{"/roster/kv/a", 5},
                               coord::CheckOp{"/roster/generations/1"},
                               coord::CheckOp{"/roster/generations/2"},
                               coord::SetDataOp{"/roster/generations/1", ""}};
    EXPECT_EQ(generations_in(ops).size(), 2U);

    expect_generations({{"/roster/generations/1", 7}}, ops);

    EXPECT_EQ(std::get<coord::CheckOp>(ops[0]).version, 5);
    EXPECT_EQ(std::get<coord::CheckOp>(ops[1]).version, 7);
    EXPECT_EQ(std::get<coord::CheckOp>(ops[2]).version, 0);
    EXPECT_EQ(std::get<coord::SetDataOp>(ops[3]).version, -1);
}

TEST(KvGenerations, are_created_when_they_are_first_read) {
    const coord::RunningCore core{quick_core()};
    boost::asio::io_context io;
    coord::Client client{io, {.connect = address_of(core), .resume = {}}};
    client.start();
    const auto one = generation_path("a");
    const auto two = generation_path("foobar");
    ASSERT_TRUE(coord::run_task(io, read_generations(client, {one})));
    ASSERT_TRUE(coord::run_task(io, client.set_data(one, "")));

    const auto read = coord::run_task(io, read_generations(client, {one, two}));

    EXPECT_EQ(read.value(), (Generations{{one, 1}, {two, 0}}));
    EXPECT_TRUE(coord::run_task(io, client.exists(two)));
}

}  // namespace
}  // namespace agent::keys
