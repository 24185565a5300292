#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace {

constexpr const char* members = R"([
  {"Name": "host2", "Addr": "10.0.0.2", "Status": 4, "Version": "0.1.0",
   "Tags": {"dc": "dc1", "build": "1.21.4:roster-0.1.0"}},
  {"Name": "host1", "Addr": "10.0.0.1", "Status": 1, "Version": "0.1.0",
   "Tags": {"dc": "dc1", "build": "1.21.4:roster-0.1.0"}}])";

TEST(MembersCommand, members_are_listed_by_name) {
    tests::FakeAgent fake([](const auto&, const auto&) { return tests::FakeReply{200, members}; });

    const auto ran = tests::run_command({"members", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_ok);
    EXPECT_EQ(ran.out,
              "NODE   ADDRESS   STATUS  VERSION  DATACENTER\n"
              "host1  10.0.0.1  alive   0.1.0    dc1\n"
              "host2  10.0.0.2  failed  0.1.0    dc1\n");
}

TEST(MembersCommand, a_drained_host_has_the_reason_and_the_end) {
    tests::FakeAgent fake([](const auto&, const auto&) {
        return tests::FakeReply{200, R"([
  {"Name": "host1", "Addr": "10.0.0.1", "Status": 1, "Version": "0.1.0",
   "Tags": {"dc": "dc1", "build": "1.21.4:roster-0.1.0"},
   "Drain": {"Reason": "new kernel", "UntilMs": 8200123, "Now": false}}])"};
    });

    const auto ran = tests::run_command({"members", "--http-addr", fake.address()});

    EXPECT_EQ(ran.out,
              "NODE   ADDRESS   STATUS  VERSION  DATACENTER  SINCE  WHY\n"
              "host1  10.0.0.1  alive   0.1.0    dc1         -      "
              "draining: new kernel (ends in 2h)\n");
}

TEST(MembersCommand, json_is_the_apis_own_and_nonsense_is_refused) {
    std::string body = members;
    tests::FakeAgent fake([&](const auto&, const auto&) { return tests::FakeReply{200, body}; });

    const auto json = tests::run_command({"members", "--json", "--http-addr", fake.address()});
    body = "<html>";
    const auto other = tests::run_command({"members", "--http-addr", fake.address()});

    EXPECT_EQ(json.out, std::string(members) + "\n");
    EXPECT_EQ(other.code, agent::cli::exit_failed);
}

TEST(MembersCommand, an_agent_that_does_not_know_even_itself_is_told_apart) {
    tests::FakeAgent fake([](const auto&, const auto&) { return tests::FakeReply{200, "[]"}; });

    const auto ran = tests::run_command({"members", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_failed);
    EXPECT_NE(ran.err.find("roster members: "), std::string::npos) << ran.err;
}

TEST(MembersCommand, forget_ends_when_the_list_lacks_the_host) {
    int lists = 0;
    tests::FakeAgent fake([&](const std::string& line, const auto&) {
        const bool has_it = line.starts_with("GET") && ++lists == 1;
        return tests::FakeReply{200, has_it ? members : "[]"};
    });

    const auto ran =
        tests::run_command({"members", "forget", "HOST2", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_ok) << ran.err;
    EXPECT_EQ(fake.requests().size(), 3U);
}

TEST(MembersCommand, forget_names_the_cause_if_it_cannot_read_the_list) {
    tests::FakeAgent fake([](const std::string& line, const auto&) {
        return line.starts_with("PUT") ? tests::FakeReply{} : tests::FakeReply{500, "no memory"};
    });

    const auto ran =
        tests::run_command({"members", "forget", "host2", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_late);
    EXPECT_NE(ran.err.find("no memory"), std::string::npos) << ran.err;
    EXPECT_EQ(ran.out, "");
}

}  // namespace
