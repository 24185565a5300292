#include "modules/fleet/routes/progress.hpp"

#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http::fleet {
namespace {

TEST(ProgressApi, malformed_progress_is_refused) {
    const Face face;

    for (const auto* body : {"",
                             "{}",
                             R"({"Percent":101})",
                             R"({"Percent":-1})",
                             R"({"Percent":"4"})",
                             R"({"State":"fine"})",
                             R"({"Percent":4,"TTL":"soon"})",
                             R"({"Percent":4,"PID":-1})"})
        EXPECT_EQ(face.put("/v1/roster/progress/x", body).status, 400) << body;
    EXPECT_EQ(face.put("/v1/roster/progress/", R"({"Percent":4})").status, 400);
    EXPECT_EQ(face.put("/v1/roster/progress/job/x", R"({"Percent":4})").status, 404);
    EXPECT_EQ(face.put("/v1/roster/progress/x", R"({"Percent":4})").status, 200);
}

}  // namespace
}  // namespace http::fleet
