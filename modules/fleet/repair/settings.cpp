#include "modules/fleet/repair/settings.hpp"

#include "agent/base/config/repairs.hpp"
#include "agent/base/config/services.hpp"
#include "agent/base/model/plain_name.hpp"

#include <optional>
#include <string>

namespace agent::repair {
namespace {

void read_keys(config::TableReader& in, config::Config& config) {
    using std::chrono::milliseconds;
    constexpr milliseconds shortest{100};
    constexpr milliseconds longest = std::chrono::hours(24);
    auto& repair = config.modules.edit<RepairConfig>();
    in.take("observe", repair.observe, config::boolean());
    in.take("attempts_max", repair.attempts_max, config::integer<unsigned>(1, 100));
    in.take("window", repair.window, config::duration(std::chrono::seconds(10), longest));
    in.take("pause", repair.pause, config::duration(shortest, std::chrono::hours(1)));
    in.take("cool_down", repair.cool_down, config::duration(shortest, longest));
    in.take("share_percent", repair.share_percent, config::integer<unsigned>(1, 100));
    std::optional<std::string> command;
    in.take("full_disk", command, config::text_that("the name of a command", [](const auto& name) {
                return is_plain_name(name) && name != config::restart_action;
            }));
    if (command) config::check_repair_command(in, "full_disk", *command, config.repair_commands);
    if (command) config.repairs.push_back({"", "", *command});
    in.finish();
}

}  // namespace

void read_settings(config::TableReader& top, config::Config& config) {
    config::read_section(top, "repair", config, read_keys);
}

}  // namespace agent::repair
