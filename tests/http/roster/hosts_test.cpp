#include "http/roster/hosts.hpp"

#include "tests/http/face.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace http {
namespace {

TEST(HostsApi, names_hosts_without_an_agent) {
    Face face;
    face.publish(web_publication(10));

    EXPECT_EQ(face.get("/v1/roster/hosts/host7").status, 404);
    const auto known = face.get("/v1/roster/hosts/host2");
    EXPECT_EQ(known.status, 200);
    const auto answers = boost::json::parse(known.body);
    EXPECT_TRUE(answers.at("Hosts").as_array().empty());
    EXPECT_NE(answers.at("Why"), "") << "this agent has no certificate";
}

TEST(HostsApi, says_why_a_list_of_clients_is_not_whole) {
    Face face;
    face.publish(web_publication(10));

    EXPECT_EQ(face.get("/v1/roster/clients/db").status, 404);
    const auto answers = boost::json::parse(face.get("/v1/roster/clients/web").body);
    EXPECT_TRUE(answers.at("Clients").as_array().empty());
    EXPECT_NE(answers.at("Why"), "");
}

TEST(HostsApi, only_hosts_with_a_certificate_ask_and_answer) {
    const Face face;

    EXPECT_EQ(face.put("/v1/roster/questions", R"({"hosts":["host1"]})").status, 403);
    EXPECT_EQ(face.put("/v1/roster/answers/5", R"({"node":"host1"})").status, 403);
}

}  // namespace
}  // namespace http
