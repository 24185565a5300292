#include "modules/fleet/files/staging_folder.hpp"

#include "tests/modules/fleet/files/on_disk.hpp"

#include <gmock/gmock.h>

#include <sys/stat.h>
#include <unistd.h>

namespace agent::files {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

// Returns the note of the activation, or the first error.
std::string switch_staging(StagingFolder staging, std::uint32_t number, const Files& files) {
    const auto label = label_of(number, files);
    const auto staged = staging.stage(label, files);
    if (!staged.value) return staged.error;
    if (const auto sealed = staging.seal(*staged.value, label, files); sealed.failed())
        return sealed.why();
    const auto switched = staging.activate(staging.find_sealed(label));
    return switched.value.value_or(switched.error);
}

class FilesStagingFolder : public testing::Test, protected RealPaths {
protected:
    [[nodiscard]] StagingFolder staging() const { return {"web", into()}; }
    std::string take(std::uint32_t number, const Files& files) {
        auto said = switch_staging(staging(), number, files);
        return said + staging().approve().why();
    }
    [[nodiscard]] InstalledVersion installed() const { return staging().look().value.value(); }
    [[nodiscard]] struct ::stat status(const std::string& name) const {
        struct ::stat found {};
        EXPECT_EQ(::stat((etc / name).c_str(), &found), 0) << name;
        return found;
    }
};

TEST_F(FilesStagingFolder, staging_touches_no_real_path) {
    const auto staged = staging().stage({1, "a"}, files_with("new"));

    EXPECT_EQ(read_text(staged.value.value() / "site/a"), "new");
    EXPECT_TRUE(show("old"));
    EXPECT_FALSE(fs::is_symlink(etc / "main.conf"));
    EXPECT_EQ(staging().find_sealed({1, "a"}), "") << "it has not passed its check";
}

TEST_F(FilesStagingFolder, real_paths_stay_plain_files_and_what_stood_there_is_kept) {
    EXPECT_EQ(take(1, files_with("new")), "");

    EXPECT_TRUE(show("new"));
    EXPECT_EQ(fs::canonical(etc / "site"), fs::canonical(etc) / "site");
    EXPECT_EQ(fs::canonical(etc / "main.conf"), fs::canonical(etc) / "main.conf");
    EXPECT_EQ(status("main.conf").st_nlink, 1U) << "cron refuses hard links";
    EXPECT_EQ(read_text(etc / ".main.conf.before-roster/main.conf"), "old");
    EXPECT_EQ(read_text(etc / ".site.before-roster/deep/old"), "old");
    EXPECT_EQ(installed(), InstalledVersion{label_of(1, files_with("new"))});
}

TEST_F(FilesStagingFolder, files_keep_owner_and_mode_whatever_the_umask) {
    const bool is_root = ::geteuid() == 0;
    fs::permissions(etc / "main.conf", fs::perms(0640));
    fs::permissions(etc / "site", fs::perms(0750));
    const auto owner = is_root ? 33 : ::geteuid();
    ASSERT_EQ(::chown((etc / "site").c_str(), owner, static_cast<::gid_t>(-1)), 0);
    auto files = files_with("two");
    files["site/new/script"] = {"", true};
    const auto mask = ::umask(077);

    EXPECT_EQ(take(1, files_with("one")), "");
    EXPECT_EQ(take(2, files), "");

    ::umask(mask);
    EXPECT_EQ(status("main.conf").st_mode & 07777U, 0640U);
    EXPECT_EQ(status("site").st_mode & 07777U, 0750U);
    EXPECT_EQ(status("site/deep/two").st_mode & 07777U, 0644U);
    EXPECT_EQ(status("site/new/script").st_mode & 07777U, 0755U);
    EXPECT_EQ(status("site/new/script").st_uid, owner);
    EXPECT_EQ(status(".roster-web").st_mode & status(".roster-web/current").st_mode & 0777U, 0755U);
}

TEST_F(FilesStagingFolder, no_mode_is_changed_through_a_link) {
    const fs::path outside = root / "outside";
    fs::create_directories(outside / "deep");
    for (const auto& folder : {outside, outside / "deep"})
        fs::permissions(folder, fs::perms::owner_all);
    StagingFolder linking("web", into(), [&] {
        std::error_code not_now;
        fs::create_directory_symlink(outside, etc / ".roster-web/v1/site", not_now);
    });

    for (const auto* folder : {"site/", "site/deep/"})
        EXPECT_FALSE(linking.stage({1, "a"}, {{"main.conf", {}}, {folder, {}}}).value) << folder;

    EXPECT_EQ(fs::status(outside).permissions(), fs::perms::owner_all);
    EXPECT_EQ(fs::status(outside / "deep").permissions(), fs::perms::owner_all);
}

TEST_F(FilesStagingFolder, only_the_files_that_the_host_takes_are_written) {
    auto files = files_with("new");
    files["other.conf"] = {"x"};

    EXPECT_EQ(take(1, files), "");

    EXPECT_FALSE(fs::exists(etc / ".roster-web/current/other.conf"));
}

TEST_F(FilesStagingFolder, what_would_stop_the_switch_is_found_when_staging) {
    EXPECT_THAT(take(1, {{"main.conf", {}}}), HasSubstr("site/"));
    EXPECT_THAT(switch_staging({"web", {{"main.conf", etc / "site"}}}, 1, files_with("new")),
                HasSubstr("not a regular file"));
    EXPECT_THAT(switch_staging({"web", {{"main.conf", etc / "no/file"}}}, 1, files_with("new")),
                HasSubstr("no/file"));
    EXPECT_TRUE(show("old"));
}

TEST_F(FilesStagingFolder, a_folder_may_be_read_only) {
    fs::permissions(etc / "site/deep", fs::perms(0555));

    EXPECT_EQ(take(1, files_with("one")), "");
    EXPECT_EQ(take(2, files_with("two")), "");

    EXPECT_TRUE(show("two"));
    EXPECT_EQ(status("site/deep").st_mode & 07777U, 0555U);
    for (const auto& entry : fs::recursive_directory_iterator(etc))
        ::chmod(entry.path().c_str(), 0700);
}

TEST_F(FilesStagingFolder, a_folder_may_be_empty) {
    EXPECT_EQ(take(1, {{"main.conf", {"new"}}, {"site/", {}}}), "");

    EXPECT_TRUE(fs::is_empty(etc / "site"));
}

TEST_F(FilesStagingFolder, going_back_from_the_first_version_leaves_no_link_to_nothing) {
    fs::remove(etc / "main.conf");
    const auto before = shown();
    ASSERT_EQ(switch_staging(staging(), 1, files_with("new")), "");
    EXPECT_FALSE(installed().is_approved);

    EXPECT_FALSE(staging().restore().failed());

    EXPECT_EQ(shown(), before);
    EXPECT_FALSE(fs::is_symlink(etc / "main.conf"));
    EXPECT_EQ(installed().label, Label());
    EXPECT_EQ(take(1, files_with("new")), "");
    EXPECT_TRUE(show("new"));
}

TEST_F(FilesStagingFolder, edits_are_found_and_never_removed) {
    ASSERT_EQ(take(1, files_with("one")), "");
    write_text(etc / "site/a", "in place");
    fs::remove(etc / "main.conf");
    write_text(etc / "main.conf", "replaced");
    EXPECT_THAT(installed().edits, testing::ElementsAre(etc / "main.conf", etc / "site/a"));

    EXPECT_THAT(take(2, files_with("two")), HasSubstr(".main.conf.before-roster.2"));
    for (const std::uint32_t number : {3U, 4U, 5U}) EXPECT_EQ(take(number, files_with("more")), "");

    EXPECT_TRUE(show("more"));
    EXPECT_EQ(read_text(etc / ".main.conf.before-roster.2/main.conf"), "replaced");
    EXPECT_EQ(read_text(etc / ".site.before-roster.2/a"), "in place");
    EXPECT_FALSE(fs::exists(etc / ".roster-web/v2")) << "others are removed";
}

TEST_F(FilesStagingFolder, going_back_brings_the_very_files_with_their_links_and_modes) {
    fs::create_symlink("../main.conf", etc / "site/link");
    const auto inode = status("main.conf").st_ino;
    ASSERT_EQ(switch_staging(staging(), 1, files_with("one")), "");
    EXPECT_FALSE(staging().restore().failed());
    EXPECT_EQ(status("main.conf").st_ino, inode);
    EXPECT_EQ(read_text(etc / "site/link"), "old");
    EXPECT_FALSE(fs::exists(etc / ".main.conf.before-roster") || installed().has_links);

    ASSERT_EQ(take(1, files_with("one")), "");
    fs::permissions(etc / "site/a", fs::perms(0600));
    ASSERT_EQ(switch_staging(staging(), 2, files_with("two")), "");
    EXPECT_FALSE(staging().restore().failed());
    EXPECT_TRUE(show("one"));
    EXPECT_EQ(status("site/a").st_mode & 07777U, 0600U);
}

TEST_F(FilesStagingFolder, a_file_that_is_pushed_as_executable_becomes_so) {
    fs::permissions(etc / "main.conf", fs::perms(0640));
    auto files = files_with("one");
    files["main.conf"].is_executable = true;

    EXPECT_EQ(take(1, files), "");

    EXPECT_EQ(status("main.conf").st_mode & 07777U, 0750U);
}

TEST_F(FilesStagingFolder, the_links_of_release_0_3_0_work_until_the_next_switch) {
    const auto label = label_of(1, files_with("one"));
    ASSERT_FALSE(
        staging()
            .seal(staging().stage(label, files_with("one")).value.value(), label, files_with("one"))
            .failed());
    fs::create_directory(etc / ".roster-web/v0");
    fs::create_symlink("v1", etc / ".roster-web/current");
    for (const std::string name : {"main.conf", "site"}) {
        fs::rename(etc / name, etc / ("." + name + ".before-roster"));
        fs::create_symlink(etc / ("." + name + ".before-roster"), etc / ".roster-web/v0" / name);
        fs::create_symlink(".roster-web/current/" + name, etc / name);
    }
    EXPECT_EQ(installed(), (InstalledVersion{.label = label, .has_links = true}));
    write_text(etc / "site/a", "through the link");

    EXPECT_THAT(take(2, files_with("two")), HasSubstr("site/a was edited"));

    EXPECT_TRUE(show("two"));
    EXPECT_EQ(installed(), InstalledVersion{label_of(2, files_with("two"))});
    EXPECT_EQ(read_text(etc / ".roster-web/v1/site/a"), "through the link");
    EXPECT_FALSE(fs::is_regular_file(etc / ".main.conf.before-roster"));
    EXPECT_EQ(staging().activate(staging().find_sealed({})).error, "");
    EXPECT_TRUE(show("old"));
}

TEST_F(FilesStagingFolder, a_path_that_is_no_longer_configured_keeps_its_file) {
    ASSERT_EQ(take(1, files_with("one")), "");
    auto moved = into();
    moved["main.conf"] = etc / "moved.conf";
    EXPECT_FALSE(StagingFolder("web", moved).look().value.value().is_complete);

    EXPECT_EQ(switch_staging({"web", moved}, 2, files_with("two")), "");

    EXPECT_FALSE(fs::is_symlink(etc / "main.conf"));
    EXPECT_EQ(read_text(etc / "main.conf"), "one");
    EXPECT_EQ(read_text(etc / "moved.conf"), "two");
}

// Ends the work before its first change on the disk, then before its second, and so on.
TEST(FilesStagingFolderCrash,
     at_any_moment_the_paths_show_one_version_and_the_work_can_be_done_again) {
    struct Crash {};
    for (unsigned allowed = 0, changes = 1; changes > allowed; ++allowed) {
        const RealPaths paths;
        changes = 0;
        StagingFolder staging("web", paths.into(), [&] {
            if (++changes > allowed) throw Crash();
        });
        try {
            ASSERT_EQ(switch_staging(staging, 1, files_with("one")), "");
            ASSERT_FALSE(staging.approve().failed());
            ASSERT_EQ(switch_staging(staging, 2, files_with("two")), "");
            ASSERT_FALSE(staging.restore().failed());
            EXPECT_TRUE(paths.show("one"));
            EXPECT_GT(changes, 20U);
        } catch (const Crash&) {
            const auto number =
                StagingFolder("web", paths.into()).look().value.value().label.number;
            EXPECT_TRUE(paths.show(std::array{"old", "one", "two"}.at(number))) << allowed;
        }

        EXPECT_EQ(switch_staging({"web", paths.into()}, 3, files_with("three")), "") << allowed;
        EXPECT_TRUE(paths.show("three")) << allowed;
        EXPECT_EQ(read_text(paths.etc / ".site.before-roster/a"), "old") << allowed;
    }
}

}  // namespace
}  // namespace agent::files
