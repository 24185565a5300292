// Tested by: tests/system/jobs_test.py
#include "modules/fleet/module.hpp"

#include "agent/base/config/sinks.hpp"
#include "agent/base/host/program_rights.hpp"
#include "modules/fleet/commands/commands.hpp"
#include "modules/fleet/files/root_install.hpp"
#include "modules/fleet/files/settings.hpp"
#include "modules/fleet/jobs/settings.hpp"
#include "modules/fleet/jobs/unit_launcher.hpp"
#include "modules/fleet/parts.hpp"
#include "modules/fleet/repair/restart.hpp"
#include "modules/fleet/repair/settings.hpp"
#include "modules/fleet/routes/table.hpp"

#include <pwd.h>
#include <string>
#include <utility>

namespace agent::fleet {
namespace {

constexpr config::ModuleSection sections[] = {
    {.key = "command", .read = jobs::read_settings, .is_reloaded = true},
    {.key = "repair", .read = repair::read_settings, .is_reloaded = true},
    {.key = "files", .read = files::read_settings, .is_reloaded = true},
};

constexpr cli::ModuleCommand command_rows[] = {
    {cli::HelpGroups::look, "sinks", cli::fleet::add_locks_command},
    {cli::HelpGroups::programs, "run", cli::fleet::add_lock_command},
    {cli::HelpGroups::programs, "run", cli::fleet::add_elect_command},
    {cli::HelpGroups::programs, "run", cli::fleet::add_share_command},
    {cli::HelpGroups::programs, "run", cli::fleet::add_barrier_command},
    {cli::HelpGroups::programs, "run", cli::fleet::add_queue_command},
    {cli::HelpGroups::programs, "run", cli::fleet::add_id_command},
    {cli::HelpGroups::fleet, "kv", cli::fleet::add_files_command},
    {cli::HelpGroups::fleet, "kv", cli::fleet::add_jobs_command},
};

void validate(const config::Config& config, const cli::Validation& validation) {
    for (const auto& command : config.modules.get<jobs::AllowedCommands>()) {
        validation.warn(find_undeclared_param(command));
        validation.warn(host::find_command_fault("[[command]] " + command.name, command.run));
        const auto& user = command.user;
        // NOLINTNEXTLINE(concurrency-mt-unsafe): a command has one thread
        if (!user.empty() && ::getpwnam(user.c_str()) == nullptr)
            validation.warn("the user of [[command]] " + command.name + " does not exist: " + user);
    }
    for (const auto& files : config.modules.get<files::TakenSets>())
        validation.warn(
            config::find_other_braces("\"check\" of the set " + files.set, files.check, "{dir}"));
}

void add_root_duties(const cli::RootHelperSetup& root) {
    root.duties[jobs::command_duty_name] =
        jobs::make_command_duty(root.io, root.pool, root.config, root.user);
    root.duties.emplace(repair::restart_duty,
                        [&io = root.io, config = root.config](std::string request) {
                            return repair::restart_as_root(io, config, std::move(request));
                        });
    root.duties[files::root_duty_name] = files::make_root_duty(root.io, root.config);
}

}  // namespace

void attach(extension::Program& program) {
    for (const auto& section : sections) program.sections.present.push_back(section);
    for (const auto& row : command_rows) program.command_line.commands.push_back(row);
    program.command_line.validations.push_back(validate);
    program.command_line.root_duties.push_back(add_root_duties);
    for (const auto& route : http::fleet::route_table()) program.api.routes.push_back(route);
    program.tools.push_back(build_parts);
}

}  // namespace agent::fleet
