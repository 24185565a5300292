#include "agent/cli/fleet/order_flags.hpp"

#include "agent/cli/commands.hpp"
#include "agent/model/field_json.hpp"

#include <CLI/CLI.hpp>

namespace agent::cli {

void add_order_flags(CLI::App& command, OrderFlags& flags) {
    auto& targets = flags.targets;
    command
        .add_option(
            "--on",
            targets.on,
            "The hosts: service=web, tag=canary, zone=a, meta.KEY=VALUE, host1,host2, web-* or "
            "all. Repeat it to narrow the choice")
        ->type_name("HOSTS")
        ->allow_extra_args(false);
    command
        .add_option(
            "--batch", targets.batch, "How many hosts act at a time, such as 1 or 10% [all]")
        ->type_name("N");
    command.add_flag("--stop-on-failure",
                     targets.stops_on_failure,
                     "Begin on no further host once one has failed");
    command.add_flag("--dry-run", targets.is_dry_run, "List the hosts, and do nothing");
    command.add_option("--reason", targets.reason, "Why, for the journal")->type_name("TEXT");
    add_duration(command,
                 "--wait",
                 flags.wait,
                 "How long to follow it; it goes on afterwards. 0s: not at all [until it ends]",
                 "10m");
    command.add_flag("--json", flags.json, "Print only the API's JSON, at the end");
    add_http_addr(command, flags.http_addr);
}

boost::json::object targets_json(const orders::Targets& targets) {
    return fields_json(targets, &Keys::consul);
}

}  // namespace agent::cli
