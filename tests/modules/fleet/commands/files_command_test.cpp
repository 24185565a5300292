#include "tests/support/fake_agent.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/json/parse.hpp>
#include <gtest/gtest.h>

#include <fstream>

namespace agent::cli::fleet {
namespace {

class FilesCommand : public testing::Test {
protected:
    FilesCommand() { std::ofstream(folder / "a") << "new\n"; }

    tests::Ran files(std::vector<std::string> words) {
        words.insert(words.begin(), "files");
        words.insert(words.end(), {"--http-addr", fake.address()});
        return tests::run_command(words);
    }

    coord::TemporaryDirectory folder;
    tests::FakeAgent fake{[](const std::string& line, const auto&) -> tests::FakeReply {
        if (line.starts_with("PUT"))
            return {200, R"({"ID": 3, "Name": "web", "State": "running"})"};
        if (line.ends_with("=1"))
            return {200, R"({"Version": 1, "Files": {"a": {"Content": "MQo="}}})"};
        if (line.ends_with("=2"))
            return {200, R"({"Version": 2, "Files": {"a": {"Content": "Mgo="}}})"};
        return {200,
                R"({"Set": "web", "Version": 1, "Counts": {"edited": 1}, "Last": {"Version": 2},
            "History": [{"Version": 2, "Outcome": "refused"}, {"Version": 1, "Outcome": "activated"}]})"};
    }};
};

TEST_F(FilesCommand, a_push_sends_files_keys_and_flags) {
    const auto ran = files({"push",
                            "web",
                            "-C",
                            folder.path(),
                            "--from-key",
                            "b=app/b",
                            "a",
                            "--batch",
                            "2",
                            "--wait",
                            "0s"});

    ASSERT_EQ(ran.code, exit_ok) << ran.err;
    const auto request = fake.requests().at(0);
    const auto body = boost::json::parse(request.substr(request.find('\n')));
    EXPECT_EQ(
        body.at("Files"),
        boost::json::parse(
            R"({"a": {"Content": "bmV3Cg==", "Executable": false}, "b": {"FromKey": "app/b"}})"));
    EXPECT_EQ(body.at("Batch"), "2");
}

TEST_F(FilesCommand, wrong_files_are_refused_before_anything_is_sent) {
    EXPECT_EQ(files({"push", "web"}).code, exit_usage);
    EXPECT_EQ(files({"push", "web", "--from-key", "b"}).code, exit_usage);
    EXPECT_EQ(files({"push", "web", "-C", folder.path(), "a", "--from-key", "a=k"}).code,
              exit_usage);
    EXPECT_EQ(files({"push", "web", "-C", folder.path(), "../a"}).code, exit_failed);
    EXPECT_TRUE(fake.requests().empty());
}

TEST_F(FilesCommand, diff_shows_the_last_push_or_what_files_would_change) {
    EXPECT_EQ(files({"diff", "web"}).out, "--- v1/a\n+++ v2/a\n@@ -1 +1 @@\n-1\n+2\n");
    EXPECT_EQ(files({"diff", "web", "-C", folder.path(), "a"}).out,
              "--- v1/a\n+++ new/a\n@@ -1 +1 @@\n-1\n+new\n");
    EXPECT_EQ(files({"diff", "web", "--from", "2", "--to", "2"}).out, "");
}

TEST_F(FilesCommand, the_status_fails_if_a_host_is_not_in_order) {
    EXPECT_EQ(files({"status", "web"}).code, exit_failed);
    EXPECT_EQ(files({"history", "web"}).code, exit_ok);
}

}  // namespace
}  // namespace agent::cli::fleet
