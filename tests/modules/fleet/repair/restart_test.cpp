#include "modules/fleet/repair/restart.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <tuple>

namespace agent::repair {
namespace {

namespace fs = std::filesystem;

class Restart : public testing::Test {
protected:
    [[nodiscard]] std::string write(const std::string& name, const std::string& text) const {
        const auto path = folder.path() / name;
        fs::create_directories(path.parent_path());
        fs::permissions(path.parent_path(), fs::perms::owner_all);
        std::ofstream(path) << text;
        fs::permissions(path, fs::perms::owner_read | fs::perms::owner_write);
        return path;
    }
    void configure(const std::string& text) const { std::ignore = write("roster.toml", text); }
    static void share(const fs::path& path) {
        fs::permissions(path, fs::perms::others_write, fs::perm_options::add);
    }
    [[nodiscard]] bool may(const std::vector<std::string>& unit_files = {}) const {
        return !check_restart(folder.path() / "roster.toml", "web.service", unit_files).failed();
    }

    coord::TemporaryDirectory folder;
    const std::string rule =
        "[[service]]\nname = 'web'\nunit = 'web.service'\nrepair = 'restart'\n";
};

TEST_F(Restart, a_name_is_that_of_one_service) {
    EXPECT_TRUE(is_unit_name("web@a\\x2db.service"));
    for (const auto* name :
         {"", "*.service", "reboot.target", "-H.service", "a b.service", "../a.service"})
        EXPECT_FALSE(is_unit_name(name)) << name;
}

TEST_F(Restart, the_configuration_allows_it_unless_it_only_observes_or_others_can_write_it) {
    configure("");
    EXPECT_FALSE(may());
    configure("[repair]\nobserve = true\n" + rule);
    EXPECT_FALSE(may());
    const auto file = write("roster.toml", rule);
    EXPECT_TRUE(may());
    share(file);
    EXPECT_FALSE(may());
}

TEST_F(Restart, a_file_of_services_counts_only_in_a_folder_that_others_cannot_write) {
    configure("");
    const fs::path file = write("services.d/web.toml", rule);
    EXPECT_TRUE(may());
    share(file.parent_path());
    EXPECT_FALSE(may());
}

TEST_F(Restart, all_files_of_a_unit_must_be_trusted) {
    configure("");
    const auto unit = write("web.service", "[X-Roster]\nRepair=restart\n");
    const auto drop_in = write("web.service.d/a.conf", "[Service]\n");
    EXPECT_TRUE(may({unit, drop_in}));
    EXPECT_FALSE(may({drop_in}));
    EXPECT_FALSE(may({unit, drop_in + ".missing"}));
    share(drop_in);
    EXPECT_FALSE(may({unit, drop_in}));
}

}  // namespace
}  // namespace agent::repair
