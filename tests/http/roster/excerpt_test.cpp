#include "http/roster/excerpt.hpp"

#include "agent/discovery/catalog/name_list.hpp"
#include "tests/http/face.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace http {
namespace {

// The names of its services, then of its nodes.
std::vector<std::string> excerpt_of(const Face& face, const std::string& subject) {
    const auto read =
        agent::catalog::decode_catalog(face.get("/v1/roster/excerpt?of=" + subject).body);
    std::vector<std::string> names;
    for (const auto& service : read.value.value().services) names.push_back(service->name);
    for (const auto& node : read.value->nodes) names.push_back(node->record.name);
    return names;
}

TEST(ExcerptApi, has_the_subject_with_the_nodes_of_its_instances) {
    using testing::ElementsAre;
    Face face;
    face.publish(web_publication(5));

    EXPECT_THAT(excerpt_of(face, "service/WEB"), ElementsAre("web", "host1", "host2"));
    EXPECT_THAT(excerpt_of(face, "host/host2"), ElementsAre("web", "host1", "host2"));
    EXPECT_THAT(excerpt_of(face, "instance/web-2"), ElementsAre("web", "host1", "host2"));
    EXPECT_THAT(excerpt_of(face, "node/host2"), ElementsAre("host2"));
    EXPECT_THAT(excerpt_of(face, "address/10.0.0.1"), ElementsAre("host1"));
    EXPECT_THAT(excerpt_of(face, "service/nothing"), ElementsAre());

    auto step = support::publication(6);
    step.services = {{.after = support::make_service("db", {{nullptr, "10.0.0.9"}})}};
    face.publish(step);
    EXPECT_THAT(excerpt_of(face, "address/10.0.0.9"), ElementsAre("db"));
}

TEST(ExcerptApi, comes_only_from_an_agent_that_knows_everything) {
    Face face;
    EXPECT_EQ(face.get("/v1/roster/excerpt?of=service/web").status, 503);
    EXPECT_EQ(face.get("/v1/roster/excerpt?of=web").status, 400);

    auto part = web_publication(5);
    part.directory = std::make_shared<const agent::catalog::NameList>();
    face.publish(part);
    EXPECT_EQ(face.get("/v1/roster/excerpt?of=service/web").status, 503);
}

}  // namespace
}  // namespace http
