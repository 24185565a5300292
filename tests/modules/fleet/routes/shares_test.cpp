#include "modules/fleet/routes/shares.hpp"

#include "tests/http/agent_face.hpp"

#include <gtest/gtest.h>

namespace http::fleet {
namespace {

TEST(SharesApi, without_shares_there_is_nothing_to_read_or_forget) {
    const AgentFace face;

    EXPECT_EQ(face.get("/v1/roster/shares").body, "[]");
    EXPECT_EQ(face.get("/v1/roster/shares/index").status, 404);
    EXPECT_EQ(face.remove("/v1/roster/shares/index").status, 404);
    EXPECT_EQ(face.get("/v1/roster/shares/a%2Fb").status, 400);
}

TEST(SharesApi, refuses_what_no_worker_may_say) {
    const AgentFace face;
    const auto ticket = R"({"Ticket": ")" + std::string(56, '1') + "\"";

    for (const auto& body :
         std::vector<std::string>{"",
                                  "{}",
                                  R"({"Parts": 100001})",
                                  R"({"Parts": -1})",
                                  R"({"Parts": 2, "AtOnce": 0})",
                                  R"({"Parts": 2, "Done": [1]})",
                                  R"({"Ticket": "x", "Running": []})",
                                  ticket + "}",
                                  ticket + R"(, "Running": ["1"]})",
                                  ticket + R"(, "Running": [1], "Leave": true})"})
        EXPECT_EQ(face.put("/v1/roster/shares/index", body).status, 400) << body;
}

}  // namespace
}  // namespace http::fleet
