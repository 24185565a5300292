#include "agent/discovery/sinks/placing.hpp"

#include "tests/support/fake_nginx_service.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <fstream>
#include <iterator>
#include <sys/wait.h>
#include <unistd.h>

namespace {

using testing::HasSubstr;

using agent::sinks::Outcome;
using Lines = std::vector<std::string>;

// A file whose readers are shell scripts that write down what they see.
class PlacingTest : public testing::Test {
protected:
    Outcome place(agent::sinks::Placing& placing, const std::string& content) {
        return coord::run_task(io_, placing.place(content));
    }
    agent::sinks::Placing placing(const std::string& validate, const std::string& reload) {
        const auto script = [&](const std::string& text) {
            return Lines{"/bin/sh", "-c", "cd " + folder_.path().string() + "; " + text};
        };
        return {io_,
                agent::host::linux_programs(),
                disk,
                {folder_ / "a.conf", script(validate), {script(reload)}}};
    }
    [[nodiscard]] std::string text_of(const std::string& name) const {
        std::ifstream in(folder_ / name);
        return {std::istreambuf_iterator<char>(in), {}};
    }

    coord::TemporaryDirectory folder_;
    boost::asio::io_context io_;
    coord::ThreadPool disk{1};
};

TEST_F(PlacingTest, the_reader_is_told_once_and_of_a_valid_file_only) {
    auto placing = this->placing("grep -q good {candidate}", "cat a.conf >> seen");

    EXPECT_FALSE(place(placing, "good 1\n").result.failed());
    EXPECT_FALSE(place(placing, "good 1\n").result.failed());
    const auto refused = place(placing, "bad\n").result.why();
    EXPECT_FALSE(place(placing, "good 2\n").result.failed());

    EXPECT_THAT(refused, HasSubstr("exit code 1"));
    EXPECT_EQ(text_of("seen"), "good 1\ngood 2\n");
    EXPECT_FALSE(std::filesystem::exists(folder_ / ".a.conf.candidate"));
}

TEST_F(PlacingTest, after_a_failed_reload_the_last_good_file_is_back_and_read) {
    auto placing = this->placing("true", "cat a.conf >> seen; grep -q good a.conf");
    place(placing, "good\n");

    const auto failed = place(placing, "bad\n");

    EXPECT_TRUE(failed.result.failed());
    EXPECT_EQ(text_of("a.conf"), "good\n");
    EXPECT_EQ(text_of("seen"), "good\nbad\ngood\n");
    EXPECT_FALSE(place(placing, "good\n").result.failed());
    EXPECT_EQ(text_of("seen"), "good\nbad\ngood\n") << "there is nothing new to read";
}

TEST_F(PlacingTest, a_stopped_program_gets_a_first_file_and_keeps_a_good_one) {
    const Lines reload{"test", "-e", folder_ / "runs"};
    agent::sinks::Placing placing(
        io_,
        agent::host::linux_programs(),
        disk,
        {folder_ / "a.conf", {}, {.command = reload, .pid_file = folder_ / "pid"}});
    for (const auto* text : {"a", "b"}) {
        EXPECT_TRUE(place(placing, text).result.failed());
        EXPECT_EQ(text_of("a.conf"), text);
    }

    std::ofstream(folder_ / "runs") << "";
    EXPECT_FALSE(place(placing, "b").result.failed());
    std::filesystem::remove(folder_ / "runs");
    EXPECT_TRUE(place(placing, "c").result.failed());
    EXPECT_EQ(text_of("a.conf"), "b");
}

TEST_F(PlacingTest, a_first_file_stays_unless_the_reload_works_without_it) {
    auto refusing = placing("true", "test ! -s a.conf");
    EXPECT_TRUE(place(refusing, "bad").result.failed());
    EXPECT_EQ(text_of("a.conf"), "");

    auto stopped = placing("true", "echo \"<$(cat a.conf)>\" >> seen; false");
    for (const auto* text : {"a", "a", "b"}) {
        EXPECT_TRUE(place(stopped, text).result.failed());
        EXPECT_EQ(text_of("a.conf"), text);
    }
    EXPECT_EQ(text_of("seen"), "<a>\n<>\n<a>\n<b>\n") << "it is empty only once";
}

TEST_F(PlacingTest, tells_whether_processes_from_before_the_reload_still_run) {
    const auto script = "cd " + folder_.path().string() +
                        "; sleep 600 & echo $! >old; echo $$ >pid; wait; exec sleep 600";
    const ::pid_t reader = ::fork();
    if (reader == 0) ::_exit(::execl("/bin/sh", "sh", "-c", script.c_str(), nullptr));
    ASSERT_TRUE(coord::run_until(io_, [&] { return text_of("pid").ends_with('\n'); }));
    agent::sinks::Placing placing(io_,
                                  agent::host::linux_programs(),
                                  disk,
                                  {.into = folder_ / "a.conf",
                                   .validate = {},
                                   .reload = {.command = {"true"}, .pid_file = folder_ / "pid"}});

    EXPECT_TRUE(place(placing, "a").is_old_served);
    EXPECT_TRUE(place(placing, "a").is_old_served);
    ::kill(std::stoi(text_of("old")), SIGKILL);
    EXPECT_TRUE(coord::run_until(io_, [&] { return !place(placing, "a").is_old_served; }));
    ::kill(reader, SIGKILL);
    ::waitpid(reader, nullptr, 0);
}

TEST_F(PlacingTest, a_file_that_a_service_rejects_is_rolled_back_without_a_pid_file) {
    const tests::FakeNginxService nginx;
    const auto place_with = [&](const std::string& processes, const std::string& content) {
        agent::sinks::Placing placing(io_,
                                      agent::host::linux_programs(),
                                      disk,
                                      {folder_ / "a.conf", {}, nginx.reload_to(processes)});
        return place(placing, content);
    };

    const auto accepted = place_with("5000001 5000003", "good");
    const auto rejected = place_with("5000001 5000002", "bad");

    EXPECT_FALSE(accepted.result.failed());
    EXPECT_TRUE(accepted.is_confirmed);
    EXPECT_TRUE(rejected.result.failed());
    EXPECT_EQ(text_of("a.conf"), "good");
}

TEST_F(PlacingTest, a_reload_that_a_crash_prevented_is_made_up_for) {
    agent::sinks::PlacedFile file(folder_ / "a.conf");
    ASSERT_FALSE(file.stage("good\n").failed());
    ASSERT_FALSE(file.swap().failed());
    auto placing = this->placing("true", "cat a.conf >> seen");

    EXPECT_FALSE(place(placing, "good\n").result.failed());

    EXPECT_EQ(text_of("seen"), "good\n");
    EXPECT_TRUE(file.is_approved());
}

TEST_F(PlacingTest, what_somebody_else_wrote_is_replaced_and_told) {
    auto placing = this->placing("true", "true");
    EXPECT_FALSE(place(placing, "ours").overwrote);
    std::ofstream(folder_ / "a.conf") << "theirs";

    EXPECT_TRUE(place(placing, "ours").overwrote);

    EXPECT_EQ(text_of("a.conf"), "ours");
    EXPECT_FALSE(place(placing, "ours").overwrote);
}

}  // namespace
