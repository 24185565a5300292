#include "modules/fleet/routes/jobs.hpp"

#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http::fleet {
namespace {

// The system test of jobs has agents with jobs.
TEST(JobsApi, a_malformed_job_is_refused_before_it_is_passed_on) {
    const Face face;

    for (const auto* body : {"",
                             "[]",
                             R"({"On":"all"})",
                             R"({"On":["all"],"batch":"1"})",
                             R"({"On":["all"],"Batch":1})",
                             R"({"On":["all"],"Params":{"a":"1\n2"}})",
                             R"({"On":["all"],"Params":{"a b":"1"}})"})
        EXPECT_EQ(face.put("/v1/roster/commands/x", body).status, 400) << body;
    EXPECT_EQ(face.put("/v1/roster/commands/a%20b", R"({"On":["all"]})").status, 400);
    EXPECT_EQ(face.put("/v1/roster/commands/x", R"({"On":["all"],"Params":{"a":"1"}})").status,
              501);
}

TEST(JobsApi, each_refusal_has_its_status) {
    using agent::jobs::Refusal;
    for (const auto& [refusal, status] : {std::pair{Refusal::none, 200},
                                          {Refusal::off, 501},
                                          {Refusal::invalid, 400},
                                          {Refusal::missing, 404},
                                          {Refusal::conflict, 409},
                                          {Refusal::unavailable, 503}})
        EXPECT_EQ(reply_job_answer({}, {refusal}).status, status);
}

}  // namespace
}  // namespace http::fleet
