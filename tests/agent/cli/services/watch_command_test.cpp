#include "tests/support/fake_agent.hpp"
#include "tests/support/patience.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <unistd.h>
#include <utility>

namespace {

using tests::FakeReply;
using tests::run_command;

std::string entry(const std::string& id, const std::string& health) {
    return R"({"Node": {"Node": "n", "Address": "10.0.0.1"}, "Service": {"ID": ")" + id +
           R"(", "Port": 80}, "Checks": [{"CheckID": "c", "Status": ")" + health + "\"}]}";
}

FakeReply at_index(int index, const std::string& body) {
    return {200, body, "X-Consul-Index: " + std::to_string(index) + "\r\n"};
}

// Tells each of the replies once, then interrupts the watch as Ctrl-C does.
class Story {
public:
    explicit Story(std::vector<FakeReply> replies) : replies_(std::move(replies)) {}

    FakeReply operator()(const std::string&, const std::string&) {
        if (next_ < replies_.size()) return replies_[next_++];
        if (!std::exchange(is_over_, true)) ::kill(::getpid(), SIGINT);
        return replies_.back();
    }

private:
    bool is_over_ = false;
    std::vector<FakeReply> replies_;
    std::size_t next_ = 0;
};

std::string without_times(const std::string& text) {
    std::istringstream in(text);
    std::string result;
    for (std::string line; std::getline(in, line);) result += line.substr(13) + "\n";
    return result;
}

TEST(WatchCommand, each_change_is_printed_as_it_comes) {
    tests::FakeAgent fake(
        Story({at_index(5, "[" + entry("a", "passing") + "]"),
               at_index(6, "[" + entry("a", "passing") + "," + entry("b", "passing") + "]"),
               at_index(7, "[" + entry("a", "warning") + "," + entry("b", "passing") + "]"),
               at_index(7, "[]"),  // A query that timed out says nothing.
               at_index(8, "[" + entry("a", "warning") + "]")}));

    const auto ran = run_command({"watch", "web", "--all", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, 130);
    EXPECT_EQ(without_times(ran.out),
              "+ a@n 10.0.0.1:80 passing\n"
              "+ b@n 10.0.0.1:80 passing\n"
              "~ a@n 10.0.0.1:80 warning (passing -> warning)\n"
              "- b@n 10.0.0.1:80 passing\n");
    EXPECT_EQ(fake.requests().at(0), "GET /v1/health/service/web?wait=50s&index=0");
    EXPECT_EQ(fake.requests().at(2), "GET /v1/health/service/web?wait=50s&index=6");
}

TEST(WatchCommand, an_index_that_goes_back_starts_over) {
    tests::FakeAgent fake(Story({at_index(5, "[" + entry("a", "passing") + "]"),
                                 at_index(3, "[" + entry("b", "passing") + "]"),
                                 at_index(4, "[" + entry("b", "passing") + "]")}));

    const auto ran = run_command({"watch", "web", "--http-addr", fake.address()});

    EXPECT_EQ(fake.requests().at(2), "GET /v1/health/service/web?wait=50s&index=0&passing=1");
    EXPECT_EQ(without_times(ran.out),
              "+ a@n 10.0.0.1:80 passing\n"
              "- a@n 10.0.0.1:80 passing\n"
              "+ b@n 10.0.0.1:80 passing\n");
}

TEST(WatchCommand, a_service_without_instances_is_told_once) {
    tests::FakeAgent fake(Story({at_index(1, "[]"), at_index(2, "[]")}));

    const auto ran = run_command({"watch", "web", "--http-addr", fake.address()});

    EXPECT_NE(without_times(ran.out).find("web"), std::string::npos) << without_times(ran.out);
}

TEST(WatchCommand, a_tag_chooses_the_instances) {
    tests::FakeAgent fake(Story({at_index(1, "[]")}));

    run_command({"watch", "db", "--tag", "leader", "--http-addr", fake.address()});

    EXPECT_EQ(fake.requests().at(0),
              "GET /v1/health/service/db?wait=50s&index=0&passing=1&tag=leader");
}

FakeReply key_at(int index, const std::string& base64) {
    return at_index(index,
                    R"([{"Key": "app/color", "ModifyIndex": )" + std::to_string(index) +
                        R"(, "Value": ")" + base64 + "\"}]");
}

const FakeReply missing_key{404, "", "X-Consul-Index: 9\r\n"};

TEST(WatchCommand, each_change_of_a_key_is_printed) {
    tests::FakeAgent fake(Story({key_at(5, "Ymx1ZQ=="), key_at(6, "cmVkCmdyZWVu"), missing_key}));

    const auto ran = run_command({"watch", "--key", "app/color", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, 130);
    EXPECT_EQ(without_times(ran.out),
              "+ app/color blue\n"
              "~ app/color red…\n"
              "- app/color\n");
    EXPECT_EQ(fake.requests().at(1), "GET /v1/kv/app/color?wait=50s&index=5");
}

TEST(WatchCommand, a_prefix_ends_with_a_slash) {
    tests::FakeAgent fake(Story({missing_key}));

    const auto ran = run_command({"watch", "--key", "app/", "--http-addr", fake.address()});

    EXPECT_EQ(std::count(ran.out.begin(), ran.out.end(), '\n'), 1) << ran.out;
    EXPECT_EQ(fake.requests().at(0), "GET /v1/kv/app/?wait=50s&index=0&recurse");
}

TEST(WatchCommand, it_needs_a_service_or_a_key) {
    const auto ran = run_command({"watch"});

    EXPECT_EQ(ran.code, agent::cli::exit_usage);
    EXPECT_NE(ran.err.find("SERVICE or --key"), std::string::npos) << ran.err;
}

// The second reply is held back until the command has seen the first.
TEST(WatchCommand, a_service_and_a_key_exclude_each_other) {
    const auto ran = run_command({"watch", "web", "--key", "a"});

    EXPECT_EQ(ran.code, 2);
    EXPECT_TRUE(ran.err.starts_with("roster watch: SERVICE excludes --key\n")) << ran.err;
}

TEST(WatchCommand, a_command_gets_the_list_on_its_standard_input) {
    const auto file = std::filesystem::path(testing::TempDir()) /
                      ("watch_" + std::to_string(::getpid()) + ".txt");
    const auto body = "[" + entry("a", "passing") + "]";
    int asked = 0;
    tests::FakeAgent fake([&](const auto&, const auto&) {
        if (++asked == 1) return at_index(5, body);
        const auto deadline = std::chrono::steady_clock::now() + coord::test_patience;
        while (!std::filesystem::exists(file) && std::chrono::steady_clock::now() < deadline) {
            std::this_thread::yield();
        }
        ::kill(::getpid(), SIGINT);
        return at_index(5, body);
    });

    const auto ran =
        run_command({"watch",
                     "web",
                     "--http-addr",
                     fake.address(),
                     "--",
                     "/bin/sh",
                     "-c",
                     "(cat; echo \" $ROSTER_SERVICE $ROSTER_INDEX\") > " + file.string() +
                         ".new; mv " + file.string() + ".new " + file.string()});

    EXPECT_EQ(ran.code, 130) << ran.err;
    std::ostringstream seen;
    seen << std::ifstream(file).rdbuf();
    EXPECT_EQ(seen.str(), body + " web 5\n");
    EXPECT_EQ(ran.out, "");
    std::filesystem::remove(file);
}

TEST(WatchCommand, a_command_that_cannot_run_ends_the_watch) {
    tests::FakeAgent fake([](const auto&, const auto&) { return at_index(5, "[]"); });

    const auto ran =
        run_command({"watch", "web", "--http-addr", fake.address(), "--", "/no/such/program"});

    EXPECT_EQ(ran.code, agent::cli::exit_failed);
    EXPECT_NE(ran.err.find("/no/such/program"), std::string::npos) << ran.err;
}

TEST(WatchCommand, an_agent_that_was_never_there_ends_the_watch) {
    EXPECT_EQ(run_command({"watch", "web", "--http-addr", "unix:/nowhere"}).code,
              agent::cli::exit_unreachable);
}

}  // namespace
