#include "agent/status/overview/questions.hpp"

#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

using coord::run_task;

QuestionsOptions here() {
    return {
        .node = "host1",
        .clock_ms = [] { return 1000; },
        .ask_here = [](auto) -> coord::Task<HostFacts> { co_return HostFacts{.node = "host1"}; }};
}

TEST(Questions, reads_what_it_writes) {
    const OpenQuestions questions{"10.0.0.1:2281",
                                  {{"5", {"host1", "host 2"}, {{"::1", 80, "host1"}}}}};
    EXPECT_EQ(decode_questions(encode(questions)).value, questions);
    const Answers answers{{{.node = "host1", .uptime_s = 5}}, "no answer from host2"};
    EXPECT_EQ(decode_answers(encode(answers)).value, answers);
    EXPECT_EQ(decode_question(encode(questions.open[0])).value, questions.open[0]);
    EXPECT_FALSE(decode_questions(R"({"open":5})").value);
}

TEST(Questions, a_host_without_a_certificate_speaks_for_itself_only) {
    boost::asio::io_context io;
    coord::Client client(io, {.connect = "127.0.0.1:1", .resume = {}});
    Questions questions(client, here());
    questions.start();

    const auto own = run_task(io, questions.ask({.hosts = {"host1"}}));
    EXPECT_EQ(own, (Answers{{{.node = "host1"}}, ""}));
    const auto both = run_task(io, questions.ask({.hosts = {"host2", "host1"}}));
    EXPECT_EQ(both.facts.size(), 1U);
    EXPECT_NE(both.why, "");
    EXPECT_FALSE(questions.take("1", "host2", {.node = "host2"})) << "nobody has asked";
}

}  // namespace
}  // namespace agent::overview
