#include "modules/fleet/commands/share_tables.hpp"

#include "tests/support/fake_agent.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace agent::cli::fleet {
namespace {

using testing::ContainsRegex;

std::vector<ShownProgress> progress_of_parts() {
    return {{"share/index/0", "host1", "done", 100, ""},
            {"share/index/1", "host9", "lost", 90, ""},
            {"share/index/1", "host1", "running", 60, ""},
            {"share/index/2", "host1", "running", 40, ""},
            {"lock/backup", "host1", "done", 100, ""}};
}

TEST(ShareTables, say_who_has_which_parts_and_how_far_they_are) {
    const ShownShare share{"index", 5, 1, 1, {{"host1", 47, {1, 2}}, {"host2", 0, {3}}}};

    const auto text = format_shares({share}, progress_of_parts());

    EXPECT_THAT(text, ContainsRegex("index .* 40% +1 done, 3 running, 1 waiting\n"));
    EXPECT_THAT(text, ContainsRegex("host1, pid 47 .* 50% +1-2\n"));
    EXPECT_THAT(text, ContainsRegex("host2 +- +3\n"));
    EXPECT_EQ(format_shares({}, progress_of_parts()), "");
}

TEST(ShareTables, are_shown_where_jobs_are_off) {
    const tests::FakeAgent fake([](const std::string& line, const auto&) {
        return line == "GET /v1/roster/shares" ? tests::FakeReply{200, R"([{"Name":"index"}])"}
                                               : tests::FakeReply{501, "jobs are off"};
    });

    const auto ran = tests::run_command({"jobs", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, 0) << ran.err;
    EXPECT_THAT(ran.out, testing::HasSubstr("index"));
}

TEST(ShareTables, only_some_running_parts_keep_a_line_of_their_own) {
    auto progress = progress_of_parts();

    thin_out_parts(progress, 1);

    ASSERT_EQ(progress.size(), 2U);
    EXPECT_EQ(progress[0].percent, 60);
    EXPECT_EQ(progress[1].name, "lock/backup");
}

}  // namespace
}  // namespace agent::cli::fleet
