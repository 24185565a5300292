#include "agent/discovery/sinks/sink_reports.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

namespace agent::sinks {
namespace {

using Texts = std::vector<std::string>;

TEST(HostReport, survives_its_encoding) {
    const HostReport report{{"edge", {{"web", "api-*"}, {"web-1@h1", "web-2@h1"}}}, {"empty", {}}};

    EXPECT_EQ(decode_host_report(encode(report)).value, report);
    EXPECT_EQ(encode({{"edge", {{"web"}, {"a@h"}}}}),
              R"({"edge":{"services":["web"],"released":["a@h"]}})");
}

TEST(HostReport, that_is_malformed_is_an_error) {
    for (const auto* text : {"", "7", R"({"edge":7})", R"({"edge":{"services":[7]}})"})
        EXPECT_NE(decode_host_report(text).error, "") << text;
}

TEST(HostReport, always_fits_into_a_znode) {
    HostReport report{{"edge", {{"*"}}}};
    for (int i = 0; i < 2'000; ++i)
        report["edge"].released.insert(std::string(1'000, 'x') + std::to_string(i));

    EXPECT_LT(encode(report).size(), std::size_t{1} << 20U);
}

TEST(HostReport, every_sink_that_follows_the_service_must_release_the_instance) {
    const HostReports reports{{"lb1", {{"edge", {{"web"}, {"web-1@h1"}}}}},
                              {"lb2", {{"edge", {{"w*"}}}, {"other", {{"api"}}}}}};

    EXPECT_EQ(find_holders(reports, {{"web", "web-1@h1"}}).awaited,
              Texts{R"(sink "edge" on host "lb2")"});
    EXPECT_EQ(find_holders(reports, {{"web", "web-1@h1"}, {"web", "web-2@h1"}}).awaited,
              (Texts{R"(sink "edge" on host "lb1")", R"(sink "edge" on host "lb2")"}));
    EXPECT_EQ(find_holders(reports, {{"db", "db@h1"}}).awaited, Texts{});
}

TEST(HostReport, an_xds_client_is_awaited_until_it_lapses) {
    const SinkReport client{.services = {"web"}, .client = "user app"};
    auto lapsed = client;
    lapsed.lapse = "rejects its list";
    HostReports reports{{"h1", {{"xds 1", client}, {"xds 2", lapsed}}}};
    EXPECT_EQ(decode_host_report(encode(reports["h1"])).value, reports["h1"]);

    const auto holders = find_holders(reports, {{"web", "web-1@h1"}});
    EXPECT_EQ(holders.awaited.size(), 1U);
    EXPECT_EQ(holders.lapsed.size(), 1U);
    EXPECT_FALSE(holders.has_balancer);

    reports["h2"]["edge"] = {{"web"}};
    EXPECT_TRUE(find_holders(reports, {{"web", "web-1@h1"}}).has_balancer);
}

class SinkReportsTest : public testing::Test {
protected:
    SinkReportsTest() {
        client_.on_state([this](auto state) { reports_.on_session_state(state); });
        client_.start();
    }
    ~SinkReportsTest() override {
        reports_.stop();
        client_.abandon();
    }
    static coord::ClientOptions options_of(const coord::RunningCore& core) {
        coord::ClientOptions options;
        options.connect = address_of(core);
        return options;
    }
    bool reads(const HostReports& wanted) {
        return coord::run_until(io_, [&] {
            const auto found = coord::run_task(io_, reports_.read());
            return found && *found == wanted;
        });
    }

    coord::RunningCore core_{quick_core()};
    boost::asio::io_context io_;
    coord::Client client_{io_, options_of(core_)};
    SinkReports reports_{client_, "h/1"};
};

TEST_F(SinkReportsTest, are_read_by_every_host) {
    EXPECT_TRUE(reads({}));

    reports_.put("edge", {{"web"}});
    EXPECT_TRUE(reads({{"h/1", {{"edge", {{"web"}}}}}}));
    reports_.put("edge", {{"web"}, {"web-1@h1"}});
    EXPECT_TRUE(reads({{"h/1", {{"edge", {{"web"}, {"web-1@h1"}}}}}}));

    reports_.put("edge", {});
    EXPECT_TRUE(reads({}));
    reports_.put("edge", {{"web"}, {"web-1@h1"}});

    ASSERT_TRUE(coord::run_task(
        io_, client_.create("/roster/sinks/h2", "nonsense", coord::CreateMode::persistent)));
    EXPECT_TRUE(reads({{"h/1", {{"edge", {{"web"}, {"web-1@h1"}}}}}}));
}

TEST_F(SinkReportsTest, of_an_agent_before_this_one_go) {
    ASSERT_TRUE(coord::run_task(io_, client_.ensure_path("/roster/sinks")));
    ASSERT_TRUE(coord::run_task(
        io_, client_.create("/roster/sinks/h2", R"({"edge":{}})", coord::CreateMode::ephemeral)));

    SinkReports next(client_, "h2");
    next.on_session_state(coord::SessionState::connected);

    EXPECT_TRUE(reads({}));
}

}  // namespace
}  // namespace agent::sinks
