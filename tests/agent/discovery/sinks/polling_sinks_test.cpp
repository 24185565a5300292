#include "agent/discovery/sinks/polling_sinks.hpp"

#include "tests/support/run_until.hpp"

#include <gtest/gtest.h>

namespace agent::sinks {
namespace {

class PollingSinksTest : public testing::Test {
protected:
    void ask(std::uint64_t version) { sinks_.asked(envoy_, version); }
    void answer(SinkAnswer answer) {
        const auto version = answer.version;
        sinks_.changed("web", std::move(answer));
        sinks_.answered(envoy_, version);
    }
    const std::set<std::string>& released() { return reports_.at("envoy").released; }

    const PollingSink envoy_{"envoy", "web"};
    boost::asio::io_context io_;
    std::map<std::string, SinkReport> reports_;
    std::size_t told_ = 0;
    PollingSinks sinks_{io_,
                        [this](const auto& sink, auto report) {
                            reports_[sink] = std::move(report);
                            ++told_;
                        },
                        std::chrono::seconds(0)};
};

TEST_F(PollingSinksTest, an_instance_is_released_by_the_question_after_the_answer_without_it) {
    ask(0);
    EXPECT_EQ(reports_["envoy"].services, std::vector<std::string>{"web"});
    answer({5, {"a", "b"}});
    ask(5);

    answer({6, {"b"}, {"a"}});
    EXPECT_TRUE(released().empty());
    ask(6);

    EXPECT_EQ(released(), std::set<std::string>{"a"});
    EXPECT_EQ(told_, 2U);
}

TEST_F(PollingSinksTest, an_instance_that_got_no_clients_before_is_released_at_once) {
    ask(0);
    answer({5, {"b"}});
    ask(5);

    sinks_.changed("web", {6, {"b"}, {"critical"}});

    EXPECT_EQ(released(), std::set<std::string>{"critical"});
}

TEST_F(PollingSinksTest, what_one_has_already_counts_after_a_restart_of_the_agent) {
    ask(7);
    sinks_.changed("web", {6, {"b"}, {"a"}});

    EXPECT_EQ(released(), std::set<std::string>{"a"});
}

TEST_F(PollingSinksTest, one_that_asks_no_more_is_gone) {
    ask(0);

    EXPECT_TRUE(coord::run_until(io_, [this] { return reports_["envoy"] == SinkReport{}; }));
}

}  // namespace
}  // namespace agent::sinks
