#include "coord/server/stored_state.hpp"

#include "coord/raft/directory_lock.hpp"
#include "tests/support/patience.hpp"
#include "tests/support/running_core.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_future.hpp>
#include <gtest/gtest.h>

#include <fstream>

namespace coord {
namespace {

namespace fs = std::filesystem;

// The data of a stopped core, and a snapshot that was saved while it was running.
struct StoredStateTest : testing::Test {
    StoredStateTest() {
        core = std::make_unique<RunningCore>(options());
        auto saved = boost::asio::co_spawn(
            core->io(), core->server().save_snapshot(), boost::asio::use_future);
        const auto snapshot = saved.get();
        EXPECT_TRUE(snapshot);
        std::ofstream(file, std::ios::binary) << snapshot.value().read(0, snapshot.value().bytes);
        index = snapshot.value().index;
    }
    ServerOptions options() {
        ServerOptions options;
        options.data_dir = directory.path() / "core";
        return options;
    }

    TemporaryDirectory directory;
    fs::path file = directory.path() / "saved";
    std::uint64_t index = 0;
    std::unique_ptr<RunningCore> core;
};

TEST_F(StoredStateTest, a_saved_snapshot_can_be_inspected) {
    const auto found = inspect_snapshot(file);

    EXPECT_EQ(found.index, index);
    ASSERT_EQ(found.servers.size(), 1U);
    EXPECT_EQ(found.servers[0].role, ListedServer::Role::voter);
    EXPECT_GE(found.all.znodes, 2U);
    EXPECT_EQ(found.below.count("/zookeeper"), 1U);
}

TEST_F(StoredStateTest, a_directory_in_use_cannot_be_inspected) {
    EXPECT_THROW(inspect_server(options().data_dir), std::runtime_error);
    core.reset();

    const auto found = inspect_server(options().data_dir);

    EXPECT_NE(found.cluster, 0U);
    EXPECT_GE(found.last_index, index);
    ASSERT_TRUE(found.snapshot);
    EXPECT_EQ(found.snapshot->index, index);
}

TEST_F(StoredStateTest, a_snapshot_is_restored_to_an_empty_directory_or_replaces_old_data) {
    core.reset();
    const auto old = inspect_server(options().data_dir);

    EXPECT_THROW(restore_server(file, options().data_dir, "local", Overwrite::refuse),
                 std::runtime_error);
    const auto aside = restore_server(file, options().data_dir, "local", Overwrite::set_aside);

    ASSERT_TRUE(aside);
    EXPECT_TRUE(fs::exists(*aside / "meta"));
    const auto fresh = inspect_server(options().data_dir);
    EXPECT_NE(fresh.cluster, old.cluster);
    EXPECT_NE(fresh.member, old.member);
    EXPECT_EQ(fresh.last_index, index + 1) << "the entry that resets the sessions";
    core = std::make_unique<RunningCore>(options());
    const auto deadline = std::chrono::steady_clock::now() + test_patience;
    while (!core->server().status().serving && std::chrono::steady_clock::now() < deadline) {
        std::this_thread::yield();
    }
    EXPECT_TRUE(core->server().status().serving);
    auto listed = boost::asio::co_spawn(
        core->io(), core->server().order(MembershipOrder{}), boost::asio::use_future);
    EXPECT_FALSE(listed.get().upgrade) << "no older release could be started on this data";
}

TEST_F(StoredStateTest, each_further_restore_of_a_snapshot_lets_the_zxids_jump_further) {
    core.reset();
    for (std::uint64_t restores = 1; restores <= 3; ++restores) {
        restore_server(file, options().data_dir, "local", Overwrite::set_aside);
        EXPECT_EQ(inspect_server(options().data_dir).last_index, index + restores);
        fs::remove(options().data_dir / "restores");  // Other servers lack it.
    }
    restore_server(file, options().data_dir, "local", Overwrite::set_aside);
    fs::remove(options().data_dir / "raft" / "meta");
    restore_server(file, options().data_dir, "local", Overwrite::set_aside);
    EXPECT_EQ(inspect_server(options().data_dir).last_index, index + 5)
        << "although the data was damaged";
}

TEST_F(StoredStateTest, a_malformed_count_of_restores_is_ignored) {
    core.reset();
    std::uint64_t restores = 0;
    for (const auto* text : {"", "many", "-7", "-99999999999999999999"}) {
        std::ofstream(options().data_dir / "restores") << text;

        restore_server(file, options().data_dir, "local", Overwrite::set_aside);

        ++restores;
        EXPECT_EQ(inspect_server(options().data_dir).last_index, index + restores) << text;
    }
}

TEST_F(StoredStateTest, neither_the_file_nor_the_old_data_counts_more_than_8000_restores) {
    core.reset();
    std::ofstream(options().data_dir / "restores") << "99999999999999999999";
    restore_server(file, options().data_dir, "local", Overwrite::set_aside);
    EXPECT_EQ(inspect_server(options().data_dir).last_index, index + 8001);

    fs::remove(options().data_dir / "restores");
    restore_server(file, options().data_dir, "local", Overwrite::set_aside);

    EXPECT_EQ(inspect_server(options().data_dir).last_index, index + 8001);
}

TEST_F(StoredStateTest, a_restore_changes_nothing_while_another_one_runs) {
    core.reset();
    const auto before = inspect_server(options().data_dir);
    const DirectoryLock other(options().data_dir, options().data_dir / "restore.lock");

    EXPECT_THROW(restore_server(file, options().data_dir, "local", Overwrite::set_aside),
                 std::runtime_error);

    EXPECT_EQ(inspect_server(options().data_dir).cluster, before.cluster);
}

TEST_F(StoredStateTest, a_damaged_snapshot_is_not_restored) {
    std::fstream damaged(file, std::ios::in | std::ios::out | std::ios::binary);
    damaged.seekp(-10, std::ios::end);
    damaged.put('\x55');
    damaged.close();

    EXPECT_THROW(inspect_snapshot(file), std::runtime_error);
    EXPECT_THROW(restore_server(file, directory.path() / "new", "local", Overwrite::refuse),
                 std::runtime_error);
    EXPECT_FALSE(fs::exists(directory.path() / "new"));
}

TEST_F(StoredStateTest, a_recovered_server_has_a_new_cluster_id) {
    core.reset();
    const auto before = inspect_server(options().data_dir);

    const auto kept = recover_server(options().data_dir);

    EXPECT_TRUE(fs::exists(kept / "cluster"));
    EXPECT_NE(inspect_server(options().data_dir).cluster, before.cluster);
    EXPECT_EQ(inspect_server(options().data_dir).last_index, before.last_index + 2)
        << "the new configuration, and the entry that resets the sessions";
}

}  // namespace
}  // namespace coord
