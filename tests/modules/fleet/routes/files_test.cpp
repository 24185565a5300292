#include "modules/fleet/routes/files.hpp"

#include "tests/http/agent_face.hpp"

#include <gtest/gtest.h>

namespace http::fleet {
namespace {

TEST(FilesApi, reads_files_keys_and_the_choice_of_hosts) {
    const auto push = decode_push("web", R"({"Files": {"a": {"Content": "aGk=", "Executable": true},
        "b": {"from_key": "app/b"}}, "On": ["zone=a"], "Batch": "10%", "Keep": true})")
                          .value.value();

    EXPECT_EQ(push.request.files, (agent::files::Files{{"a", {"hi", true}}, {"b", {}}}));
    EXPECT_EQ(push.keys, (std::map<std::string, std::string>{{"b", "app/b"}}));
    EXPECT_EQ(push.request.targets, (agent::jobs::Targets{{"zone=a"}, "10%"}));
    EXPECT_TRUE(push.request.keeps);
    EXPECT_EQ(decode_push("web", R"({"Rollback": 0})").value.value().request.rollback, 0U);
}

TEST(FilesApi, refuses_what_is_no_version) {
    const AgentFace face;

    for (const auto* body : {"",
                             "{}",
                             R"({"Files": {"a": {}}})",
                             R"({"Files": {"a": {"Content": null}}})",
                             R"({"Files": {"../a": {"Content": ""}}})",
                             R"({"Files": {"/a": {"Content": ""}}})",
                             R"({"Files": {"a": {"Content": ""}, "a/b": {"Content": ""}}})",
                             R"({"Files": {"a": {"Content": "!"}}})",
                             R"({"Files": {"a": {"Content": "aGk=", "FromKey": "k"}}})",
                             R"({"Files": {"a": {"Into": "/etc/passwd"}}})",
                             R"({"Files": {"a": {"Content": ""}}, "Onn": ["host1"]})",
                             R"({"Files": {"a": {"Content": ""}}, "On": []})",
                             R"({"Files": {"a": {"Content": ""}}, "Rollback": 1})",
                             R"({"Rollback": -1})"})
        EXPECT_EQ(face.put("/v1/roster/files/web", body).status, 400) << body;
    EXPECT_EQ(face.put("/v1/roster/files/a.b", R"({"Files": {"a": {"Content": ""}}})").status, 400);
    EXPECT_EQ(face.get("/v1/roster/files/web?version=x").status, 400);
}

}  // namespace
}  // namespace http::fleet
