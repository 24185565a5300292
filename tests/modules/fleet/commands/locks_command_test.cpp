#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace {

const std::string backup =
    R"({"Name":"backup","Owners":[{"Host":"host1","PID":47,"User":"root","Command":"rsync -a",)"
    R"("Shared":false,"SinceMs":900123,"Fence":5}],"Waiting":[{"Host":"host2","PID":1}]})";

const std::string key =
    R"({"Name":"/roster/kv/leader","Owners":[{"Host":"host2","PID":0,"User":"","Command":"patroni",)"
    R"("SinceMs":900123}],"Waiting":[],"Watching":{"Host":"host1","Clients":2}})";

tests::FakeAgent::Answer answer_locks = [](const auto& line, const auto&) {
    if (line == "GET /v1/roster/locks")
        return tests::FakeReply{200, "[" + backup + "," + key + "]"};
    if (line.starts_with("GET") && !line.ends_with("/backup"))
        return tests::FakeReply{200, R"({"Name":"x","Owners":[],"Waiting":[]})"};
    return tests::FakeReply{200, line.starts_with("GET") ? backup : "true"};
};

TEST(LocksCommand, lists_owners_and_how_many_wait) {
    const tests::FakeAgent fake(answer_locks);

    const auto ran = tests::run_command({"locks", "--http-addr", fake.address()});

    EXPECT_EQ(ran.out,
              "LOCK               HOST   PID  USER  HELD FOR  WAITING           COMMAND\n"
              "backup             host1  47   root  1m40s     1                 rsync -a\n"
              "/roster/kv/leader  host2  -    -     1m40s     2 watch on host1  patroni\n");
}

TEST(LocksCommand, break_says_from_whom) {
    const tests::FakeAgent fake(answer_locks);

    const auto ran =
        tests::run_command({"locks", "break", "backup", "--yes", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, 0) << ran.err;
    EXPECT_NE(ran.out.find("backup"), std::string::npos) << ran.out;
    EXPECT_NE(ran.out.find("host1, pid 47: rsync -a"), std::string::npos) << ran.out;
    EXPECT_EQ(fake.requests().back(), "DELETE /v1/roster/locks/backup");
}

TEST(LocksCommand, a_free_lock_cannot_be_broken) {
    const tests::FakeAgent fake(answer_locks);

    const auto ran = tests::run_command({"locks", "break", "x", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, 4);
    EXPECT_NE(ran.err.find("roster locks: "), std::string::npos) << ran.err;
}

}  // namespace
