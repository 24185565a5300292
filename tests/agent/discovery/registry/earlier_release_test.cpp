#include "agent/discovery/registry/earlier_release.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <fstream>

namespace agent::registry {
namespace {

namespace fs = std::filesystem;
using Lines = std::map<std::string, std::string>;

// As the first release wrote them.
Lines lines_of_first_release() {
    return {{"check/web-ttl",
             R"({"id":"web-ttl","name":"ttl","serviceId":"web-1","type":"ttl","ttl":"8760h0m0s",)"
             R"("initialStatus":"passing","status":"warning","output":"getting slow",)"
             R"("source":"api"})"},
            {"service/web-1",
             R"({"name":"web","id":"web-1","address":"10.0.0.7","port":8080,"source":"api",)"
             R"("registeredMs":1798108235568})"},
            {"service/web-2",
             R"({"name":"web","id":"web-2","address":"10.0.0.8","port":8081,"source":"api",)"
             R"("registeredMs":1798108235575,"maintenance":{"reason":"broken disk"}})"},
            {"leaving/services/old/old@host1", "true"}};
}

const std::string line_of_second_release =
    R"({"id":"web-1","name":"web","port":8080,"source":"api","registeredMs":1798108252163})";
const std::string check_of_second_release =
    R"({"id":"web-ttl","name":"ttl","serviceId":"web-1","ttl":"8760h0m0s","type":"ttl",)"
    R"("status":"passing","source":"api","ttlSinceMs":1798108252171})";

const Drain broken_disk{.reason = "broken disk", .now = true};

Drained only(const std::string& id, const Drain& drain) {
    Drained drained;
    drained.services[id] = drain;
    return drained;
}

TEST(Maintenance, is_read_from_the_lines_of_the_first_release) {
    auto lines = lines_of_first_release();
    EXPECT_EQ(read_maintenance(lines), only("web-2", broken_disk));

    lines["node"] = R"({"maintenance":{"reason":"kernel"}})";
    EXPECT_EQ(read_maintenance(lines)->host, (Drain{.reason = "kernel", .now = true}));

    lines["service/web-2"].replace(
        lines["service/web-2"].find("broken"), 6, std::string(2000, 'x'));
    EXPECT_EQ(read_maintenance(lines)->find("web-2")->reason, std::string(reason_bytes_max, 'x'));
}

TEST(Maintenance, is_not_read_if_a_later_release_wrote_since) {
    for (const auto& [key, line] : Lines{{"service/web-1", line_of_second_release},
                                         {"check/web-ttl", check_of_second_release},
                                         {"drained", "{}"}}) {
        auto lines = lines_of_first_release();
        lines[key] = line;

        EXPECT_EQ(read_maintenance(lines), std::nullopt) << key;
    }
}

class EarlierReleaseTest : public testing::Test {
protected:
    // The lines that an agent finds when it starts.
    std::optional<DrainChange> start(const Lines& lines) {
        release_.emplace(io_, host::linux_threads(), directory_.path(), [this] { return boot; });
        return release_->take_over(lines);
    }
    static Drained apply(const std::optional<DrainChange>& change, Drained to) {
        if (change) change->apply(to);
        return to;
    }
    void touch(const std::string& name, int minutes) {
        std::ofstream(directory_ / name) << "x";
        fs::last_write_time(directory_ / name, now_ + std::chrono::minutes(minutes));
    }

    coord::TemporaryDirectory directory_;
    fs::file_time_type now_ = fs::last_write_time(directory_.path());
    boost::asio::io_context io_;
    host::BootStamp boot{"first"};
    std::optional<EarlierRelease> release_;
};

TEST_F(EarlierReleaseTest, hands_its_maintenance_over_until_the_ensemble_has_it) {
    for (int attempt = 0; attempt < 2; ++attempt) {
        const auto change = start(lines_of_first_release());
        ASSERT_TRUE(change);
        EXPECT_EQ(change->after, only("web-2", broken_disk));
        EXPECT_EQ(apply(change, {}), only("web-2", broken_disk));
    }
    // The agent writes its own lines, and stops before it has reached the core.
    const Lines mixed{{"service/web-1", line_of_second_release}};
    EXPECT_EQ(apply(start(mixed), {}), only("web-2", broken_disk));

    release_->confirm(only("web-2", broken_disk));
    EXPECT_FALSE(start(mixed));
}

TEST_F(EarlierReleaseTest, a_drain_without_the_core_runs_on_during_a_restart_but_not_a_boot) {
    const auto left_ms = [this] { return start({}).value().after.host.value().deadline.lasts_ms; };
    start({});
    DrainChange change;
    change.set("", TimedDrain({.reason = "", .until_ms = 9}, {60'000}));
    release_->keep(change);

    boot.time += std::chrono::seconds(20);
    EXPECT_EQ(left_ms(), 40'000);
    boot.boot_id = "second";
    EXPECT_EQ(left_ms(), 60'000);
}

TEST_F(EarlierReleaseTest, ends_and_begins_maintenance_between_two_upgrades) {
    const Drain version{.reason = "new version", .until_ms = 9};
    Drained before = only("web-1", version);
    before.services["web-2"] = before.services["db"] = broken_disk;
    before.host = broken_disk;
    start({{"service/web-1", line_of_second_release}});
    release_->confirm(before);

    auto lines = lines_of_first_release();
    lines["service/web-1"].replace(
        lines["service/web-1"].size() - 1, 1, R"(,"maintenance":{"reason":"new version"}})");
    lines["service/db"] = R"({"name":"db","id":"db","source":"api"})";
    lines["service/new"] = R"({"name":"n","id":"new","source":"api","maintenance":{"reason":""}})";
    const auto change = start(lines);

    auto in_ensemble = before;
    in_ensemble.services["remote"] = version;
    const auto after = apply(change, in_ensemble);
    EXPECT_EQ(after.find("web-1"), version) << "unchanged, with its end";
    EXPECT_EQ(after.find("web-2"), broken_disk);
    EXPECT_FALSE(after.find("db"));
    EXPECT_FALSE(after.host);
    EXPECT_EQ(after.find("new"), (Drain{.reason = "", .now = true}));
    EXPECT_EQ(after.find("remote"), version) << "drained by another host meanwhile";
}

TEST_F(EarlierReleaseTest, is_not_heard_if_the_second_release_ran_after_it) {
    touch("registrations.json", 0);
    touch("catalog", 1);
    EXPECT_FALSE(start(lines_of_first_release()));

    touch("registrations.json", 2);
    EXPECT_TRUE(start(lines_of_first_release()));
}

TEST_F(EarlierReleaseTest, needs_no_file_that_can_be_read) {
    std::ofstream(directory_ / "drains.json") << "nonsense\n";

    EXPECT_EQ(apply(start(lines_of_first_release()), {}), only("web-2", broken_disk));
    EXPECT_EQ(apply(start(lines_of_first_release()), {}), only("web-2", broken_disk));
    release_->confirm({});
    EXPECT_FALSE(start({}));
}

TEST_F(EarlierReleaseTest, keeps_a_change_of_a_host_without_registrations) {
    const Drained host_drained{.host = broken_disk, .services = {}};
    start({});
    release_->keep({host_drained, {}});

    EXPECT_EQ(apply(start({}), host_drained), Drained{});
}

}  // namespace
}  // namespace agent::registry
