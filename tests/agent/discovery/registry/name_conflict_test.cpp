#include "agent/discovery/registry/name_conflict.hpp"

#include "agent/base/model/service.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "coord/client/client.hpp"
#include "coord/client/client_options.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_agent.hpp"
#include "tests/support/running_core.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/asio/io_context.hpp>
#include <gtest/gtest.h>

#include <cstddef>
#include <filesystem>
#include <string>

namespace agent::registry {
namespace {

struct NameConflictTest : testing::Test {
    ~NameConflictTest() override { client.abandon(); }

    bool await_znodes(std::size_t count) {
        return coord::run_until(io, [&] {
            const auto found =
                coord::run_task(io, client.get_children(std::string(bulletins::namesakes_root)));
            return found && found->names.size() == count;
        });
    }

    coord::RunningCore core;
    coord::TemporaryDirectory directory;
    boost::asio::io_context io;
    coord::Client client{io, {.connect = address_of(core), .resume = {}}};
    NodeRecord self = test_node("host1");
    NameConflict conflict{client, self, directory.path()};
};

TEST_F(NameConflictTest, a_clone_waits_until_its_file_is_removed_also_after_a_restart) {
    conflict.note_owner(self);
    NameConflict restarted(client, self, directory.path());
    EXPECT_FALSE(conflict.may_claim());
    EXPECT_FALSE(restarted.may_claim());
    EXPECT_EQ(restarted.problems().size(), 1U);

    std::filesystem::remove(directory / "clone");

    EXPECT_TRUE(restarted.may_claim());
    restarted.note_owner(self);
    EXPECT_FALSE(restarted.may_claim()) << "the original still lives";
}

TEST_F(NameConflictTest, a_renamed_clone_is_a_host_of_its_own) {
    conflict.note_owner(self);

    NameConflict renamed(client, test_node("host2"), directory.path());

    EXPECT_TRUE(renamed.may_claim());
    EXPECT_TRUE(renamed.problems().empty());
}

TEST_F(NameConflictTest, a_clone_that_cannot_write_its_file_waits_all_the_same) {
    NameConflict unsaved(client, self, directory / "missing");

    unsaved.note_owner(self);

    EXPECT_FALSE(unsaved.may_claim());
    EXPECT_EQ(unsaved.problems().size(), 2U);
    std::filesystem::create_directory(directory / "missing");
    EXPECT_FALSE(unsaved.may_claim());
    EXPECT_EQ(unsaved.problems().size(), 1U);
    EXPECT_TRUE(std::filesystem::exists(directory / "missing" / "clone"));
}

TEST_F(NameConflictTest, the_name_of_another_host_or_of_one_that_leaves_may_be_claimed_later) {
    auto other = self;
    other.id = "another";
    auto leaving = self;
    leaving.leaving = true;

    for (const auto& owner : {other, leaving}) {
        conflict.note_owner(owner);
        EXPECT_TRUE(conflict.may_claim());
        EXPECT_EQ(conflict.problems().size(), 1U);
    }
}

TEST_F(NameConflictTest, is_in_the_tree_as_long_as_it_lasts) {
    client.on_state([this](auto state) { conflict.on_session_state(state); });
    client.start();

    conflict.note_owner(test_node("another"));

    EXPECT_TRUE(await_znodes(1));
    conflict.note_claimed();
    EXPECT_TRUE(await_znodes(0));
    EXPECT_TRUE(conflict.problems().empty());
}

}  // namespace
}  // namespace agent::registry
