#include "agent/base/config/repairs.hpp"

#include "agent/base/config/config.hpp"
#include "agent/base/config/file.hpp"
#include "agent/base/config/unit_file.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace agent::config {
namespace {

using testing::ElementsAre;

ServicesFile declare_repairs(const std::string& text) {
    return std::get<ServicesFile>(parse_services_file(text, "web.toml"));
}

std::size_t line_of_repair_error(const std::string& text) {
    const auto read = parse_config({{"roster.toml", text}});
    const auto* errors = std::get_if<std::vector<ConfigError>>(&read);
    return errors == nullptr ? 0 : errors->front().line;
}

constexpr const char* repaired_web = R"(
[[service]]
name = "web"
unit = "web@*.service"
repair = "restart"
[[service.check]]
ttl = "10s"
repair = "clean"

[[service]]
name = "db"
check = { systemd = "db.service" }

[[check]]
name = "cron"
systemd = "cron.service"
repair = ["restart"]
)";

TEST(Repairs, only_units_with_a_rule_may_be_restarted) {
    const auto declared = declare_repairs(repaired_web);

    EXPECT_TRUE(allows_restart(declared, "web@1.service"));
    EXPECT_TRUE(allows_restart(declared, "cron.service"));
    EXPECT_FALSE(allows_restart(declared, "db.service"));
    EXPECT_FALSE(allows_restart(declared, "ssh.service"));
}

TEST(Repairs, rules_follow_a_service_to_each_of_its_units) {
    const auto declared = declare_repairs(repaired_web);
    auto registered = declared.services.front();
    registered.id = "web@1";
    registered.unit = "web@1.service";
    registered.checks.front().id.clear();

    const auto found = find_repairable(declared.services.front(), registered, declared.repairs);

    ASSERT_TRUE(found);
    EXPECT_EQ(found->unit, "web@1.service");
    EXPECT_THAT(found->rules,
                ElementsAre(RepairRule{"web@1", "", "restart"},
                            RepairRule{"web@1", "service:web@1", "clean"}));
    ASSERT_EQ(list_repairables(declared).size(), 1U);
    EXPECT_THAT(list_repairables(declared).front().checks, ElementsAre("cron"));
}

TEST(Repairs, a_unit_allows_them_in_its_section_until_a_later_file_takes_that_back) {
    const UnitFile allowing{"web.service", "[X-Roster]\nRepair=restart clean\n"};

    EXPECT_THAT(read_unit_files("web.service", {allowing}).repairs,
                ElementsAre(RepairRule{"web", "", "restart"}, RepairRule{"web", "", "clean"}));
    EXPECT_THAT(read_unit_files("web.service", {allowing, {"b", "[X-Roster]\nRepair=\n"}}).repairs,
                ElementsAre());
    EXPECT_THAT(read_unit_files("web.service", {{"c", "[X-Roster]\nRepair=/bin/rm\n"}}).fault,
                testing::StartsWith("c:2: "));
}

TEST(Repairs, a_rule_that_cannot_work_is_an_error_in_its_line) {
    EXPECT_EQ(line_of_repair_error("[[service]]\nname = 'a'\nrepair = 'restart'\n"), 3U);
    EXPECT_EQ(line_of_repair_error("[[service]]\nname = 'a'\nrepair = 'rm -rf /'\n"), 3U);
    EXPECT_EQ(line_of_repair_error("[[service]]\nname = 'a'\nrepair = true\n"), 3U);
    EXPECT_EQ(line_of_repair_error("[[service]]\nname = 'a'\nrepair = 'unknown'\n"), 3U);
    EXPECT_EQ(line_of_repair_error("[[check]]\nname = 'a'\nttl = '9s'\nrepair = 'restart'\n"), 4U);
}

}  // namespace
}  // namespace agent::config
