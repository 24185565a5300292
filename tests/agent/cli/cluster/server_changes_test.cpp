#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace {

using tests::FakeAgent;
using tests::FakeReply;

std::string behind(int entries) {
    return R"({"Servers":[{"Address":"10.0.0.2:2888","Behind":)" + std::to_string(entries) + "}]}";
}

TEST(ServerChanges, a_server_is_added_awaited_and_promoted) {
    int asked = 0;
    FakeAgent fake([&](const std::string& line, const auto&) {
        if (line != "GET /v1/operator/raft/configuration") return FakeReply{200, "{}"};
        return FakeReply{200, ++asked == 1 ? behind(5000) : behind(3)};
    });

    const auto ran = tests::run_command(
        {"servers", "add", "10.0.0.2:2888", "--voter", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_ok) << ran.err;
    EXPECT_EQ(ran.out,
              "10.0.0.2:2888: added as a stand-by\n10.0.0.2:2888: has caught up\n"
              "10.0.0.2:2888: votes now\n");
    EXPECT_EQ(asked, 2);
    EXPECT_EQ(fake.requests().front(), "POST /v1/operator/raft/peer?address=10.0.0.2%3A2888");
    EXPECT_EQ(fake.requests().back(), "POST /v1/operator/raft/promote?address=10.0.0.2%3A2888");
}

TEST(ServerChanges, one_that_does_not_catch_up_in_time_is_said_to_be_a_stand_by) {
    FakeAgent fake([](const auto&, const auto&) { return FakeReply{200, behind(5000)}; });

    const auto ran = tests::run_command(
        {"servers", "add", "10.0.0.2:2888", "--wait", "1ms", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_failed);
    EXPECT_NE(ran.err.find("10.0.0.2:2888"), std::string::npos);
}

TEST(ServerChanges, nobody_is_waited_for_with_a_wait_of_nothing) {
    FakeAgent fake([](const auto&, const auto&) { return FakeReply{200, "{}"}; });
    const auto run = [&](std::vector<std::string> more) {
        std::vector<std::string> words{
            "servers", "add", "10.0.0.2:2888", "--wait", "0s", "--http-addr", fake.address()};
        words.insert(words.end(), more.begin(), more.end());
        return tests::run_command(words);
    };

    EXPECT_EQ(run({}).out, "10.0.0.2:2888: added as a stand-by\n");
    EXPECT_EQ(fake.requests().size(), 1U);
    EXPECT_EQ(run({"--voter"}).code, agent::cli::exit_usage);
}

TEST(ServerChanges, a_server_is_named_by_its_node_or_its_address) {
    FakeAgent fake([](const auto&, const auto&) { return FakeReply{200, "{}"}; });
    const auto run = [&](const char* what, const char* server) {
        return tests::run_command({"servers", what, server, "--http-addr", fake.address()}).code;
    };

    EXPECT_EQ(run("remove", "host3"), agent::cli::exit_ok);
    EXPECT_EQ(run("demote", "10.0.0.2:2888"), agent::cli::exit_ok);

    EXPECT_EQ(fake.requests().at(1), "DELETE /v1/operator/raft/peer?id=host3");
    EXPECT_EQ(fake.requests().at(2), "POST /v1/operator/raft/demote?address=10.0.0.2%3A2888");
}

TEST(ServerChanges, a_member_is_not_added_again) {
    FakeAgent fake([](const auto&, const auto&) { return FakeReply{200, behind(0)}; });

    const auto ran = tests::run_command(
        {"servers", "add", "10.0.0.2", "--wait", "0s", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_not_found);
    EXPECT_NE(ran.err.find("already"), std::string::npos) << ran.err;
}

TEST(ServerChanges, a_member_is_recognised_by_a_name_of_its_address) {
    for (const std::string host : {"127.0.0.1", "localhost"}) {
        const auto list = R"({"Servers":[{"Node":"host1","Address":")" + host + R"(:2888"}]})";
        FakeAgent fake([&](const auto&, const auto&) { return FakeReply{200, list}; });

        const auto ran = tests::run_command(
            {"servers", "add", "localhost", "--wait", "0s", "--http-addr", fake.address()});

        EXPECT_EQ(ran.code, agent::cli::exit_not_found);
        EXPECT_NE(ran.err.find("already"), std::string::npos) << ran.err;
    }
}

TEST(ServerChanges, a_change_waits_for_an_election) {
    int asked = 0;
    FakeAgent fake([&](const std::string& line, const auto&) {
        if (line.starts_with("GET")) return FakeReply{200, "{}"};
        return ++asked % 2 == 1 ? FakeReply{503, "the cluster has no leader"}
                                : FakeReply{200, "{}"};
    });

    const auto removed =
        tests::run_command({"servers", "remove", "host3", "--http-addr", fake.address()});
    const auto added = tests::run_command(
        {"servers", "add", "10.0.0.2:2888", "--wait", "0s", "--http-addr", fake.address()});

    EXPECT_EQ(removed.code, agent::cli::exit_ok) << removed.err;
    EXPECT_EQ(added.code, agent::cli::exit_ok) << added.err;
    EXPECT_EQ(fake.requests().size(), 5U);
}

TEST(ServerChanges, a_removal_has_succeeded_if_the_server_is_gone_after_an_election) {
    int asked = 0;
    FakeAgent fake([&](const std::string& line, const auto&) {
        if (line.starts_with("GET")) return FakeReply{200, behind(0)};
        return ++asked % 2 == 1 ? FakeReply{503, "the leader has changed"}
                                : FakeReply{404, "there is no member"};
    });
    const auto remove = [&](const char* server) {
        return tests::run_command({"servers", "remove", server, "--http-addr", fake.address()});
    };

    EXPECT_EQ(remove("10.0.0.2:2888").out, "10.0.0.2:2888: removed\n");
    EXPECT_EQ(remove("10.0.0.9:2888").code, agent::cli::exit_not_found) << "it was never listed";
}

TEST(ServerChanges, a_promotion_waits_until_a_new_leader_knows_the_server) {
    std::vector<FakeReply> replies{{200, "{}"}, {409, "it is behind"}, {503, "no leader"}};
    FakeAgent fake([&](const auto&, const auto&) {
        auto reply = replies.back();
        replies.pop_back();
        return reply;
    });

    EXPECT_EQ(tests::run_command({"servers", "promote", "a:1", "--http-addr", fake.address()}).out,
              "a:1: votes now\n");
}

TEST(ServerChanges, a_change_fails_if_no_leader_is_elected) {
    FakeAgent fake([](const auto&, const auto&) { return FakeReply{503, "no leader"}; });

    const auto ran =
        tests::run_command({"servers", "promote", "host3", "--http-addr", fake.address()});

    EXPECT_NE(ran.code, agent::cli::exit_ok);
    EXPECT_NE(ran.err.find("no leader"), std::string::npos) << ran.err;
}

TEST(ServerChanges, a_refusal_is_told_with_what_to_do) {
    FakeAgent fake([](const auto&, const auto&) { return FakeReply{409, "it is the last voter"}; });

    const auto ran =
        tests::run_command({"servers", "remove", "a:1", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_failed);
    EXPECT_NE(ran.err.find("it is the last voter"), std::string::npos);
}

TEST(ServerChanges, a_waiting_server_is_added_by_its_node_or_host) {
    FakeAgent fake([](const auto&, const auto&) {
        return FakeReply{200,
                         R"({"Servers":[{"Node":"host1","Address":"10.0.0.1:2888"}],)"
                         R"("Waiting":[{"Node":"host4","Address":"10.0.0.4:2888"}]})"};
    });
    const auto run = [&](const char* what, const char* server) {
        std::vector<std::string> words{"servers", what, server, "--http-addr", fake.address()};
        if (what == std::string("add")) words.insert(words.end(), {"--wait", "0s"});
        return tests::run_command(words);
    };

    EXPECT_EQ(run("add", "HOST4").out, "10.0.0.4:2888: added as a stand-by\n");
    EXPECT_EQ(fake.requests().back(), "POST /v1/operator/raft/peer?address=10.0.0.4%3A2888");
    EXPECT_EQ(run("add", "10.0.0.4").code, agent::cli::exit_ok);
    const auto unknown = run("add", "localhost");
    EXPECT_EQ(unknown.code, agent::cli::exit_not_found);
    EXPECT_NE(unknown.err.find("\"localhost\""), std::string::npos);
    run("remove", "10.0.0.1");
    EXPECT_EQ(fake.requests().back(), "DELETE /v1/operator/raft/peer?address=10.0.0.1%3A2888");
}

}  // namespace
