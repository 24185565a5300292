#include "modules/fleet/routes/job_json.hpp"

#include <gtest/gtest.h>

namespace http::fleet {
namespace {

class JobJson : public testing::Test {
protected:
    JobJson() {
        using agent::jobs::Offers;
        const agent::jobs::Job job{
            .kind = "command", .name = "restart", .steps = {"run"}, .hosts = {"a", "b"}};
        std::ignore = index.put({"/roster/orders/1", encode(job), {}});
        std::ignore = index.put(
            {"/roster/turns/a/1", R"({"step":"run","state":"running","memo":{"claim":"x"}})", {}});
        for (const std::string host : {"a", "b"})
            std::ignore = index.put({"/roster/turns/" + host,
                                     encode(Offers{{{"command", "restart"}, {"files", "web"}}}),
                                     {}});
    }

    agent::jobs::JobIndex index;
    Principal who;
};

TEST_F(JobJson, a_job_counts_its_hosts_and_lists_those_that_have_changed) {
    const auto whole = encode_job(index, 1, who, 0);
    const auto stamp = index.stamp();
    EXPECT_EQ(whole.at("Counts"), boost::json::parse(R"({"waiting":1,"running":1})"));
    EXPECT_EQ(whole.at("Turns").as_array().size(), 2U);
    EXPECT_TRUE(encode_job(index, 1, who, stamp).at("Turns").as_array().empty());

    std::ignore = index.put({"/roster/progress/job%2F1@a", "40 copying", {}});

    const auto changed = encode_job(index, 1, who, stamp).at("Turns").as_array();
    ASSERT_EQ(changed.size(), 1U);
    EXPECT_EQ(changed[0].at("Percent"), 40);
    EXPECT_TRUE(encode_jobs(index, who).at("Progress").as_array().empty());
}

TEST_F(JobJson, hosts_with_the_same_command_are_one_entry) {
    EXPECT_EQ(encode_commands(index, who),
              boost::json::parse(R"([{"Name":"restart","Params":{},"Nodes":["a","b"]}])"));
}

TEST_F(JobJson, a_host_that_has_left_allows_nothing) {
    EXPECT_EQ(encode_commands(index, who, [](const auto& host) { return host == "a"; }),
              boost::json::parse(R"([{"Name":"restart","Params":{},"Nodes":["b"]}])"));
}

TEST_F(JobJson, a_token_sees_only_the_commands_that_it_may_read) {
    who.token = "accessor";
    who.rules = std::make_shared<const agent::rights::Rules>();
    who.from = std::make_shared<const agent::rights::Permissions>(
        agent::config::AccessControl::on, std::vector<agent::config::Grant>(), 0);

    EXPECT_TRUE(encode_jobs(index, who).at("Jobs").as_array().empty());
    EXPECT_TRUE(encode_commands(index, who).empty());
}

}  // namespace
}  // namespace http::fleet
