#include "tests/support/fake_agent.hpp"
#include "tests/support/running_core.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_future.hpp>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <iostream>
#include <iterator>
#include <sstream>
#include <sys/stat.h>

namespace {

namespace fs = std::filesystem;

TEST(SnapshotCommand, what_is_no_whole_snapshot_gets_no_name) {
    const coord::TemporaryDirectory directory;
    const auto file = (directory.path() / "saved").string();
    int status = 200;
    tests::FakeAgent fake([&](const auto&, const auto&) {
        return tests::FakeReply{status, "no snapshot at all"};
    });
    const auto save = [&] {
        return tests::run_command({"snapshot", "save", file, "--http-addr", fake.address()});
    };

    EXPECT_EQ(save().code, agent::cli::exit_failed);
    status = 503;
    const auto refused = save();

    EXPECT_EQ(refused.code, agent::cli::exit_failed);
    EXPECT_NE(refused.err.find("no snapshot at all"), std::string::npos);
    EXPECT_FALSE(fs::exists(file));
}

// A whole snapshot of a running core.
std::string take_snapshot() {
    coord::RunningCore core;
    auto saved =
        boost::asio::co_spawn(core.io(), core.server().save_snapshot(), boost::asio::use_future);
    const auto snapshot = saved.get();
    return snapshot.value().read(0, snapshot.value().bytes);
}

std::string read_file(const fs::path& file) {
    std::ifstream in(file, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
}

class SavedSnapshot : public testing::Test {
protected:
    tests::Ran save(const std::string& to) {
        return tests::run_command({"snapshot", "save", to, "--http-addr", fake_.address()});
    }

    const coord::TemporaryDirectory directory_;
    const std::string snapshot_ = take_snapshot();
    tests::FakeAgent fake_{[this](const auto&, const auto&) {
        return tests::FakeReply{200, snapshot_};
    }};
};

TEST_F(SavedSnapshot, is_for_its_owner_only_and_goes_where_a_link_leads) {
    const auto file = directory_.path() / "saved";
    const auto link = directory_.path() / "link";
    fs::create_symlink("saved", link);

    const auto ran = save(link.string());

    EXPECT_EQ(ran.code, agent::cli::exit_ok) << ran.err;
    EXPECT_TRUE(fs::is_symlink(link));
    EXPECT_EQ(read_file(file), snapshot_);
    EXPECT_EQ(fs::status(file).permissions(), fs::perms::owner_read | fs::perms::owner_write);
}

TEST_F(SavedSnapshot, is_a_stream_for_what_is_no_file) {
    const auto pipe = (directory_.path() / "pipe").string();
    ASSERT_EQ(::mkfifo(pipe.c_str(), 0600), 0);
    auto piped = std::async(std::launch::async, [&] { return read_file(pipe); });

    EXPECT_EQ(save(pipe).code, agent::cli::exit_ok);

    EXPECT_EQ(piped.get(), snapshot_);
    EXPECT_TRUE(fs::is_fifo(pipe));
    EXPECT_EQ(save("-").out, snapshot_);
    const auto full = save("/dev/full");
    EXPECT_EQ(full.code, agent::cli::exit_failed);
    EXPECT_NE(full.err.find("/dev/full"), std::string::npos);
    EXPECT_TRUE(fs::is_character_file("/dev/full"));
}

// Reads `text` as the standard input of this process.
class StandardInput {
public:
    explicit StandardInput(const std::string& text)
        : in_(text), before_(std::cin.rdbuf(in_.rdbuf())) {}
    ~StandardInput() { std::cin.rdbuf(before_); }
    StandardInput(const StandardInput&) = delete;
    StandardInput& operator=(const StandardInput&) = delete;

private:
    std::istringstream in_;
    std::streambuf* before_;
};

TEST_F(SavedSnapshot, is_inspected_and_restored_from_standard_input) {
    const auto data_dir = directory_.path() / "data";
    {
        const StandardInput piped(snapshot_);
        EXPECT_EQ(tests::run_command({"snapshot", "inspect", "-"}).code, agent::cli::exit_ok);
    }
    const StandardInput piped(snapshot_);
    const auto ran =
        tests::run_command({"snapshot", "restore", "-", "--data-dir", data_dir.string()});

    EXPECT_EQ(ran.code, agent::cli::exit_ok) << ran.err;
    EXPECT_TRUE(fs::exists(data_dir / "coord" / "raft"));
    EXPECT_EQ(std::distance(fs::directory_iterator(data_dir), {}), 1) << "a copy is left";
}

TEST(SnapshotCommand, another_file_is_not_called_a_damaged_snapshot) {
    const auto ran = tests::run_command({"snapshot", "inspect", "/etc/passwd"});

    EXPECT_EQ(ran.code, agent::cli::exit_failed);
    EXPECT_NE(ran.err.find("/etc/passwd"), std::string::npos);
    EXPECT_EQ(ran.err.find("damaged"), std::string::npos);
}

TEST(SnapshotCommand, a_path_with_nothing_of_ours_is_refused_in_one_line) {
    const coord::TemporaryDirectory directory;
    const auto path = directory.path().string();

    for (const auto& arguments : {std::vector<std::string>{"snapshot", "inspect", path},
                                  {"snapshot", "inspect", path + "/none"},
                                  {"snapshot", "restore", path + "/none", "--data-dir", path}}) {
        const auto ran = tests::run_command(arguments);
        EXPECT_EQ(ran.code, agent::cli::exit_failed);
        EXPECT_NE(ran.err.find(path), std::string::npos) << ran.err;
        EXPECT_TRUE(fs::is_empty(directory.path()));
    }
}

}  // namespace
