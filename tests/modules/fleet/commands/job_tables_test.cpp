#include "modules/fleet/commands/job_tables.hpp"

#include <gtest/gtest.h>

#include <sstream>

namespace agent::cli::fleet {
namespace {

TEST(JobTables, running_jobs_are_always_listed_and_progress_follows) {
    std::ostringstream out;
    const Console console{out, out, false, [] { return 61'000; }};
    const auto all = decode_json<ShownJobs>(R"({"Jobs":[
        {"ID":3,"Kind":"command","Name":"c","State":"done"}, {"ID":2,"Kind":"command","Name":"b","State":"done"},
        {"ID":1,"Kind":"files","Name":"web","Params":{"version":"7"},"State":"running","Hosts":2,"Counts":{"done":1,"running":1}}],
        "Progress":[{"Name":"import","Node":"host1","State":"lost","Percent":40,"Text":"copying","UpdatedMs":1000}]})",
                                            read_jobs);

    const auto text = format_jobs(console, all.value.value(), 1);

    EXPECT_EQ(text.find("\n2 "), std::string::npos) << text;
    for (const auto* part : {"\n3 ", "files web version=7", " 50%", "--all", "lost", "40% copying"})
        EXPECT_NE(text.find(part), std::string::npos) << part << " in\n" << text;
}

}  // namespace
}  // namespace agent::cli::fleet
