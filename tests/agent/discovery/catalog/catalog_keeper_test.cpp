#include "agent/discovery/catalog/catalog_keeper.hpp"

#include "tests/support/publications.hpp"
#include "tests/support/set_clocks.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>

namespace agent::catalog {
namespace {

struct CatalogKeeperTest : testing::Test {
    // One run of the agent, which publishes this.
    void run(const Publication& publication) {
        coord::ThreadPool disk{1};
        CatalogKeeper keeper(io, disk, options("zk1:2181"));
        keeper.publish(publication);
        keeper.stop();
        disk.join();
    }
    std::optional<SavedCatalog> load(const std::string& ensemble) {
        coord::ThreadPool disk{1};
        const CatalogKeeper keeper(io, disk, options(ensemble));
        auto found = keeper.load();
        if (found) keeper.confirm();
        return found;
    }
    [[nodiscard]] CatalogKeeperOptions options(const std::string& ensemble) const {
        return {directory / "catalog", ensemble, clocks, [] {
                    SavedCatalog catalog;
                    catalog.index = CatalogIndex{7};
                    return [catalog] { return catalog; };
                }};
    }

    const coord::TemporaryDirectory directory;
    boost::asio::io_context io;
    SetClocks clocks;
};

TEST_F(CatalogKeeperTest, the_next_start_has_what_was_known_at_the_end) {
    run(support::publication(7));

    const auto found = load("zk1:2181");

    ASSERT_TRUE(found);
    EXPECT_EQ(found->index, CatalogIndex{7});
    EXPECT_EQ(found->saved_ms, SetClocks::noon_ms);
    EXPECT_TRUE(load("zk1:2181")) << "a confirmed catalog can be loaded again";
}

TEST_F(CatalogKeeperTest, a_step_of_the_clock_does_not_change_the_age) {
    run(support::publication(7));
    clocks.running = std::chrono::minutes(1);

    for (const int hours : {24, -24}) {
        clocks.error = std::chrono::hours(hours);
        const auto found = load("zk1:2181").value();
        EXPECT_EQ(found.age_min, clocks.running);
        EXPECT_EQ(found.likely_age, clocks.running);
    }
}

TEST_F(CatalogKeeperTest, after_a_boot_only_the_time_since_the_boot_is_certain) {
    run(support::publication(7));
    clocks.boot = "second/1";
    clocks.running = std::chrono::minutes(1);
    clocks.error = std::chrono::hours(24);

    const auto found = load("zk1:2181").value();

    EXPECT_EQ(found.age_min, clocks.running);
    EXPECT_EQ(found.likely_age, clocks.running + clocks.error);
}

TEST_F(CatalogKeeperTest, a_catalog_that_was_never_complete_is_not_saved) {
    auto incomplete = support::publication(7);
    incomplete.synced = false;

    run(incomplete);

    EXPECT_FALSE(load("zk1:2181"));
}

TEST_F(CatalogKeeperTest, the_catalog_of_another_ensemble_is_set_aside) {
    run(support::publication(7));

    EXPECT_FALSE(load("zk2:2181"));
    EXPECT_FALSE(load("zk1:2181"));
    EXPECT_TRUE(std::filesystem::exists(directory / "catalog.refused"));
}

TEST_F(CatalogKeeperTest, the_log_has_a_reason_for_each_catalog_that_is_set_aside) {
    const auto logs_a_reason = [this] {
        testing::internal::CaptureStderr();
        EXPECT_FALSE(load("zk1:2181"));
        const auto log = testing::internal::GetCapturedStderr();
        return log.find("catalog.refused why=") != std::string::npos &&
               log.find("why=\"\"") == std::string::npos;
    };
    EXPECT_FALSE(logs_a_reason()) << "there is no file";

    // A start that crashes while it reads the catalog leaves the second.
    for (const auto* name : {"catalog", "catalog.reading"}) {
        std::ofstream((directory / name).string()) << "damaged";

        EXPECT_TRUE(logs_a_reason()) << name;
        EXPECT_TRUE(std::filesystem::remove(directory / "catalog.refused")) << name;
    }
}

}  // namespace
}  // namespace agent::catalog
