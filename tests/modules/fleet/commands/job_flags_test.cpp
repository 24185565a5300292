#include "modules/fleet/commands/job_flags.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

#include <CLI/CLI.hpp>

namespace agent::cli::fleet {
namespace {

TEST(JobFlags, each_on_takes_one_word_so_that_parameters_may_follow) {
    CLI::App command;
    JobFlags flags;
    std::vector<std::string> rest;
    command.add_option("rest", rest);
    add_job_flags(command, flags);

    command.parse("--on service=web,tag=x instance=a --on zone=a,b --batch 10% --stop-on-failure");

    EXPECT_EQ(rest, std::vector<std::string>{"instance=a"});
    EXPECT_EQ(
        targets_json(flags.targets),
        boost::json::parse(
            R"({"On":["service=web","tag=x","zone=a,b"],"Batch":"10%","StopOnFailure":true})"));
}

}  // namespace
}  // namespace agent::cli::fleet
