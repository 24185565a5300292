#include "modules/fleet/commands/job_reply.hpp"

#include <gtest/gtest.h>

namespace agent::cli::fleet {
namespace {

TEST(JobReply, counts_begin_with_results_and_skipped_hosts_are_no_progress) {
    const auto job = decode_json<ShownJob>(
        R"({"State":"running","Hosts":10,"Counts":{"waiting":4,"running":1,"done":2,"lost":1,"skipped":2}})",
        read_job);

    EXPECT_EQ(format_counts(job.value.value()), "2 done, 1 lost, 2 skipped, 1 running, 4 waiting");
    auto push = *job.value;
    push.step = "stage";
    EXPECT_TRUE(format_counts(push).starts_with("2 staged, "));
    EXPECT_EQ(percent_of(*job.value), 30);
}

TEST(JobReply, refuses_numbers_whose_sum_would_overflow) {
    const auto* const job = R"({"State":"running","Counts":{"done":9223372036854775807}})";

    EXPECT_FALSE(decode_json<ShownJob>(job, read_job).value);
    EXPECT_FALSE(decode_json<ShownProgress>(R"({"Percent":101})", read_progress).value);
}

TEST(JobReply, a_bar_has_one_width) {
    EXPECT_EQ(format_bar(40), "[########------------]  40%");
    EXPECT_EQ(format_bar(900), "[####################] 100%");
}

}  // namespace
}  // namespace agent::cli::fleet
