#include "http/roster/sinks.hpp"

#include "tests/http/face.hpp"
#include "tests/support/sink_configs.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

TEST(SinksApi, lists_them_and_renders_one) {
    boost::asio::io_context io;
    const std::vector<agent::config::SinkConfig> configs{support::make_exec_sink("edge", {"true"})};
    auto sinks = support::make_sinks(io, configs);
    const Face face({}, {}, nullptr, &sinks);

    EXPECT_EQ(face.get("/v1/roster/sinks").body,
              R"([{"Name":"edge","Kind":"exec","Services":["web"],"Into":"","Wanted":0,"Live":0,)"
              R"("LiveSince":0,"Confirmed":false,"Stopped":false,"Note":"","Error":"",)"
              R"("NextTry":0,"LeftOut":0,"Unknown":["web"],"Leaving":{}}])");
    const auto rendered = face.get("/v1/roster/sinks/render/edge?with=web%3D1");
    EXPECT_EQ(rendered.status, 200);
    EXPECT_NE(rendered.body.find(R"("id":"web-1")"), std::string::npos) << rendered.body;
    EXPECT_EQ(face.get("/v1/roster/sinks/render/other").status, 404);
    EXPECT_EQ(face.get("/v1/roster/sinks/render/edge?with=web").status, 400);
    EXPECT_EQ(face.get("/v1/roster/sinks/render/edge?with=web%3D10001").status, 400);
    EXPECT_EQ(face.get("/v1/roster/sinks/render/edge?with=a%3D9000&with=b%3D9000").status, 400);
}

TEST(SinksApi, there_may_be_none) {
    const Face face;

    EXPECT_EQ(face.get("/v1/roster/sinks").body, "[]");
}

}  // namespace
}  // namespace http
