#include "modules/fleet/jobs/job.hpp"

#include "tests/modules/fleet/jobs/model_tree.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

TEST(JobRecords, a_job_is_read_as_it_was_written) {
    auto job = job_for({"a", "b \"c\""}, 2);
    job.params = {{"instance", "ä"}};
    job.steps = {"stage", "activate"};
    job.groups = {{0, 1}};
    job.decision = {{"/x", "{}"}};
    job.step = 1;

    EXPECT_EQ(decode_job(encode(job)).value, job);
}

TEST(JobRecords, a_job_that_points_outside_its_lists_is_refused) {
    for (const auto* json : {"{}",
                             R"({"steps":["run"],"step":1})",
                             R"({"steps":["run"],"hosts":["a"],"groups":[[1]]})",
                             "[]",
                             ""})
        EXPECT_FALSE(decode_job(json).value) << json;
}

TEST(JobRecords, a_task_keeps_the_end_of_any_output_with_its_length) {
    const HostTask task{.exit_code = 0, .output = std::string(10'000, '\1') + "\xFF\xFEü"};

    const auto read = decode_task(encode(task)).value.value();

    EXPECT_EQ(read.output.size(), output_bytes_max);
    EXPECT_TRUE(read.output.ends_with("\1??ü"));
    EXPECT_EQ(read.exit_code, 0U);
}

TEST(JobRecords, each_number_has_one_name) {
    EXPECT_EQ(parse_number("17"), 17U);
    for (const auto* text : {"", "0", "017", "-1", "1x", "4294967296"})
        EXPECT_FALSE(parse_number(text)) << text;
}

TEST(JobRecords, releases_before_0_3_know_no_jobs) {
    for (const auto* version : {"", "0.1.0", "0.2.0"}) EXPECT_FALSE(knows_jobs(version)) << version;
    for (const auto* version : {"0.3.0", "0.10.0", "1.0.0"})
        EXPECT_TRUE(knows_jobs(version)) << version;
}

}  // namespace
}  // namespace agent::jobs
