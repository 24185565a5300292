#include "modules/fleet/files/install.hpp"

#include "tests/modules/fleet/files/on_disk.hpp"
#include "tests/support/run_until.hpp"

#include <gmock/gmock.h>

namespace agent::files {
namespace {

class FilesInstall : public testing::Test, protected RealPaths {
protected:
    InstallReply ask(const InstallRequest& request) {
        return coord::run_task(io, install(io, host::linux_programs(), disk, settings, request));
    }
    InstallReply stage(std::uint32_t number, const std::string& text) {
        return ask(staging(number, files_with(text)));
    }
    InstallReply activate(std::uint32_t number, const std::string& text) {
        return ask({InstallVerb::activate, "web", label_of(number, files_with(text))});
    }
    [[nodiscard]] std::vector<std::string> script(const std::string& text) const {
        return {"/bin/sh", "-c", "cd " + etc.string() + " && " + text};
    }

    boost::asio::io_context io;
    coord::ThreadPool disk{1};
    FilesConfig settings{.set = "web",
                         .into = into(),
                         .check = script("! grep invalid {dir}/main.conf {dir}/site/a"),
                         .reload = script("cat main.conf >> loads; ! grep fatal main.conf")};
};

TEST_F(FilesInstall, a_version_is_checked_switched_reloaded_and_approved) {
    EXPECT_EQ(stage(1, "one").error, "");
    EXPECT_TRUE(show("old"));

    EXPECT_FALSE(activate(1, "one").installed.value().is_approved);
    EXPECT_EQ(ask({InstallVerb::approve}).installed,
              InstalledVersion{label_of(1, files_with("one"))});

    EXPECT_TRUE(show("one"));
    EXPECT_EQ(stage(1, "one").error, "");
    EXPECT_EQ(activate(1, "one").error, "");
    EXPECT_EQ(read_text(etc / "loads"), "one") << "the same version is not reloaded";
}

TEST_F(FilesInstall, a_refused_version_cannot_be_activated) {
    EXPECT_THAT(stage(1, "invalid").error, testing::HasSubstr("main.conf:invalid"));

    EXPECT_TRUE(activate(1, "invalid").is_unstaged);
    EXPECT_TRUE(show("old"));
}

TEST_F(FilesInstall, a_check_that_hangs_or_changes_files_refuses) {
    settings.check = script("echo more >> {dir}/site/a");
    EXPECT_THAT(stage(1, "one").error, testing::HasSubstr("site/a"));

    settings.check = script("sleep 1000");
    settings.timeout = std::chrono::milliseconds(100);
    EXPECT_THAT(stage(1, "one").error, testing::HasSubstr("killed"));
    EXPECT_TRUE(activate(1, "one").is_unstaged);
}

TEST_F(FilesInstall, a_reload_that_fails_goes_back_and_reloads_again) {
    ASSERT_EQ(stage(1, "fatal").error, "");

    const auto reply = activate(1, "fatal");

    EXPECT_NE(reply.error, "");
    EXPECT_EQ(reply.installed, InstalledVersion());
    EXPECT_TRUE(show("old"));
    EXPECT_EQ(read_text(etc / "loads"), "fatalold");
}

TEST_F(FilesInstall, a_switch_without_approval_is_reloaded_again) {
    ASSERT_EQ(stage(1, "one").error, "");
    ASSERT_EQ(activate(1, "one").error, "");

    EXPECT_EQ(activate(1, "one").error, "");

    EXPECT_EQ(read_text(etc / "loads"), "oneone");
}

TEST_F(FilesInstall, an_edit_refuses_unless_it_may_be_overwritten) {
    ASSERT_EQ(stage(1, "one").error, "");
    ASSERT_EQ(activate(1, "one").error, "");
    write_text(etc / "main.conf", "mine");
    auto again = staging(1, files_with("one"));

    EXPECT_THAT(ask(again).error, testing::HasSubstr(etc / "main.conf"));

    again.overwrites = true;
    EXPECT_EQ(ask(again).error, "");
    EXPECT_THAT(activate(1, "one").note, testing::HasSubstr(".main.conf.before-roster.2"));
    EXPECT_TRUE(show("one"));
}

TEST_F(FilesInstall, files_must_match_their_digest_and_have_valid_names) {
    auto forged = staging(1, files_with("one"));
    forged.files = staging(1, files_with("two")).files;
    auto escaping = files_with("one");
    escaping["site/../../../escaped"] = {};

    EXPECT_NE(ask(forged).error, "");
    EXPECT_NE(ask(staging(1, escaping)).error, "");
    EXPECT_FALSE(exists(etc / ".roster-web"));
}

}  // namespace
}  // namespace agent::files
