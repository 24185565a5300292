#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace {

constexpr const char* configuration = R"({"Servers": [
  {"ID": "u1", "Node": "host1", "Address": "10.0.0.1:2888", "Role": "voter", "Leader": true, "Connected": true,
   "Behind": 0, "Agents": 12},
  {"ID": "u2", "Node": "host2", "Address": "10.0.0.2:2888", "Role": "stand-by", "Leader": false, "Connected": false}],
  "Waiting": [{"ID": "u3", "Address": "10.0.0.3:2888", "Role": "waiting", "Leader": false, "Connected": false}]})";

TEST(ServersCommand, lists_the_servers_and_those_that_wait_to_be_added) {
    const tests::FakeAgent fake([](const auto&, const auto&) {
        return tests::FakeReply{200, configuration};
    });

    const auto ran = tests::run_command({"servers", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_ok) << ran.err;
    EXPECT_EQ(ran.out,
              "NODE   ADDRESS        ROLE      STATUS       BEHIND  AGENTS  ID\n"
              "host1  10.0.0.1:2888  leader    connected    0       12      u1\n"
              "host2  10.0.0.2:2888  stand-by  unreachable  -       -       u2\n"
              "-      10.0.0.3:2888  waiting   to be added  -       -       u3\n");
}

TEST(ServersCommand, says_what_a_server_without_a_cluster_waits_for) {
    const tests::FakeAgent fake([](const auto&, const auto&) {
        return tests::FakeReply{200, R"({"Servers": [], "State": "no answer from 10.0.0.3:2888"})"};
    });

    const auto ran = tests::run_command({"servers", "--http-addr", fake.address()});

    EXPECT_NE(ran.out.find("no answer from 10.0.0.3:2888"), std::string::npos) << ran.out;
}

TEST(ServersCommand, refuses_what_is_no_answer_of_an_agent) {
    const tests::FakeAgent fake([](const auto&, const auto&) {
        return tests::FakeReply{200, "[]"};
    });

    EXPECT_EQ(tests::run_command({"servers", "--http-addr", fake.address()}).code,
              agent::cli::exit_failed);
}

}  // namespace
