#include "modules/fleet/files/root_install.hpp"

#include "tests/modules/fleet/files/on_disk.hpp"
#include "tests/support/run_until.hpp"

#include <gmock/gmock.h>

#include <unistd.h>

namespace agent::files {
namespace {

class FilesRootInstall : public testing::Test, protected RealPaths {
protected:
    void SetUp() override {
        const auto open =
            std::filesystem::perms::group_write | std::filesystem::perms::others_write;
        write_text(root / "roster.toml",
                   "[[files]]\nset = \"web\"\nas_root = true\ninto.\"main.conf\" = \"" +
                       (etc / "main.conf").string() + "\"\n" +
                       "[[files]]\nset = \"plain\"\ninto.a = \"" + (etc / "a").string() + "\"\n");
        for (const auto& path : {root / "roster.toml", etc})
            permissions(path, open, std::filesystem::perm_options::remove);
        helper.start();
    }

    // The agent's idea of the set must not matter.
    InstallReply ask(const InstallRequest& request) {
        const FilesConfig lie{.set = "web", .into = {{"main.conf", etc / "elsewhere"}}};
        return coord::run_task(io, install_as_root(io, root / "socket", lie, request));
    }

    boost::asio::io_context io;
    host::RootHelper helper{
        io,
        {io, {(root / "socket").string()}},
        {.user = ::geteuid(),
         .duties = {{root_duty_name, make_root_duty(io, root / "roster.toml")}}}};
};

TEST_F(FilesRootInstall, paths_come_from_the_helpers_configuration) {
    const auto request = staging(1, files_with("one"));

    EXPECT_EQ(ask(request).error, "");
    EXPECT_EQ(ask({InstallVerb::activate, "web", request.label}).error, "");

    EXPECT_EQ(read_text(etc / "main.conf"), "one");
    EXPECT_FALSE(exists(etc / "elsewhere"));
}

TEST_F(FilesRootInstall, other_sets_are_refused) {
    for (const auto* set : {"plain", "unknown", "../web", ""})
        EXPECT_FALSE(ask({InstallVerb::look, set}).installed) << set;
}

TEST_F(FilesRootInstall, nothing_is_written_where_others_can_write) {
    permissions(etc, std::filesystem::perms::all);

    EXPECT_THAT(ask(staging(1, files_with("one"))).error, testing::HasSubstr(etc));
    EXPECT_FALSE(exists(etc / ".roster-web"));
}

}  // namespace
}  // namespace agent::files
