#include "http/roster/prometheus.hpp"

#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

TEST(PrometheusApi, each_instance_is_a_target_with_its_labels) {
    Face face;
    auto step = support::publication(5);
    const auto host = support::make_node("host1", "10.0.0.1");
    step.services = {{.after = support::make_service("db", {{.node = host}})},
                     {.after = support::make_service("web",
                                                     {{.node = host,
                                                       .port = 80,
                                                       .tags = {"a", "b"},
                                                       .health = agent::Health::critical,
                                                       .meta = {{"rack-no", "7"}},
                                                       .zone = "z"},
                                                      {.node = host, .port = 0}})}};
    face.publish(std::move(step));

    EXPECT_EQ(face.get("/v1/roster/prometheus?service=web").body,
              R"([{"targets":["10.0.0.1:80"],"labels":{"__meta_roster_service":"web",)"
              R"("__meta_roster_id":"web-1","__meta_roster_node":"host1",)"
              R"("__meta_roster_zone":"z","__meta_roster_health":"critical",)"
              R"("__meta_roster_tags":",a,b,","__meta_roster_meta_rack_no":"7"}}])");
    EXPECT_NE(face.get("/v1/roster/prometheus?service=DB").body.find("\"db\""), std::string::npos);
    EXPECT_NE(face.get("/v1/roster/prometheus").body.find("\"db\""), std::string::npos);
}

TEST(PrometheusApi, before_the_catalog_is_known_there_is_no_list) {
    EXPECT_EQ(Face().get("/v1/roster/prometheus").status, 503);
}

}  // namespace
}  // namespace http
