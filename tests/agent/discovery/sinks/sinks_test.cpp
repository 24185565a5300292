#include "agent/discovery/sinks/sinks.hpp"

#include "tests/support/publications.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/sink_configs.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>

namespace {

TEST(Sinks, one_that_hangs_holds_up_no_other) {
    const coord::TemporaryDirectory folder;
    std::ofstream(folder / "in")
        << "{{#services}}{{#instances}}{{endpoint}}{{/instances}}{{/services}}";
    boost::asio::io_context io;
    const std::vector<agent::config::SinkConfig> configs{
        support::make_exec_sink("hangs", {"sleep", "60"}),
        support::make_template_sink("works", folder / "in", folder / "out")};
    auto sinks = support::make_sinks(io, configs);
    auto step = support::publication(5);
    step.services = {
        {.after = support::make_service("web", {{.node = support::make_node("a", "10.0.0.1")}})}};

    sinks.publish(step);

    ASSERT_TRUE(coord::run_until(
        io, [&] { return sinks.find("works")->status().live == agent::CatalogIndex{5}; }));
    EXPECT_EQ(sinks.find("hangs")->status().live, agent::CatalogIndex{0});
    EXPECT_EQ(sinks.find("other"), nullptr);
    std::string text;
    std::getline(std::ifstream(folder / "out"), text);
    EXPECT_EQ(text, "10.0.0.1:8080");
}

TEST(Sinks, are_replaced_once_their_attempts_have_ended) {
    boost::asio::io_context io;
    std::vector<std::string> reported;
    auto options = support::sink_options();
    options.report = [&](const auto& sink, const auto& report) {
        reported.push_back(sink + (report.services.empty() ? " ends" : " begins"));
    };
    auto sinks =
        support::make_sinks(io, {support::make_exec_sink("old", {"sleep", "0.05"})}, options);
    const auto old = sinks.find("old");
    sinks.publish(support::publication(5));
    io.poll();

    coord::run_task(io, sinks.replace({support::make_exec_sink("new", {"true"})}));
    sinks.publish(support::publication(6));

    EXPECT_EQ(old->status().live, agent::CatalogIndex{5});
    EXPECT_EQ(sinks.find("old"), nullptr);
    EXPECT_EQ(reported, (std::vector<std::string>{"old begins", "old ends", "new begins"}));
    EXPECT_TRUE(coord::run_until(
        io, [&] { return sinks.find("new")->status().live == agent::CatalogIndex{6}; }));
    EXPECT_EQ(sinks.metrics().size(), 4U);
}

TEST(Sinks, two_replacements_at_once_leave_one_set_at_work) {
    boost::asio::io_context io;
    auto sinks = support::make_sinks(io, {support::make_exec_sink("old", {"sleep", "0.05"})});
    sinks.publish(support::publication(5));
    io.poll();

    const std::vector<agent::config::SinkConfig> first_set{
        support::make_exec_sink("first", {"true"})};
    const std::vector<agent::config::SinkConfig> second_set{
        support::make_exec_sink("second", {"true"})};
    std::shared_ptr<agent::sinks::Follower> first;
    coord::spawn(io, "first", [&]() -> coord::Task<void> {
        co_await sinks.replace(first_set);
        first = sinks.find("first");
    });
    coord::run_task(io, sinks.replace(second_set));

    ASSERT_TRUE(first);
    coord::run_task(io, first->ended());
    EXPECT_TRUE(sinks.find("second"));
}

TEST(Sinks, report_who_is_behind) {
    boost::asio::io_context io;
    const std::vector<agent::config::SinkConfig> configs{
        support::make_exec_sink("edge", {"false"})};
    auto sinks = support::make_sinks(io, configs);
    const auto value = [&](std::string_view name) {
        for (const auto& metric : sinks.metrics())
            if (metric.name == name) return metric.value;
        return -1.0;
    };
    EXPECT_EQ(value("roster_sink_behind"), 0);

    sinks.publish(support::publication(5));

    ASSERT_TRUE(coord::run_until(io, [&] { return value("roster_sink_failures_total") == 1; }));
    EXPECT_EQ(value("roster_sink_behind"), 1);
}

}  // namespace
