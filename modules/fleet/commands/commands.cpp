// Tested by: tests/system/lock_test.py
#include "modules/fleet/commands/commands.hpp"

#include "coord/recipe/lock_queue.hpp"

#include <CLI/CLI.hpp>

namespace agent::cli::fleet {

void add_znode_name(CLI::App& command, const std::string& description, std::string& name) {
    command.add_option("name", name, description)
        ->type_name("NAME")
        ->required()
        ->check([](const std::string& text) {
            const bool is_path = text.starts_with('/');
            return !is_path && coord::lock_path(text)
                       ? std::string()
                       : "\"" + text +
                             "\" is not a valid name: leave out '/' and control characters";
        });
}

}  // namespace agent::cli::fleet
