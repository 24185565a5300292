// Tested by: tests/system/without_modules_test.py
#include "agent/base/config/module_sections.hpp"

#include "agent/base/config/table_reader.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace agent::config {

// The definition in modules/list.cpp replaces this one.
[[gnu::weak]] const ModuleSections& module_sections() {
    static const ModuleSections none;
    return none;
}

std::string name_missing_module(std::string_view subject, std::string_view module) {
    return fmt::format(
        "{} needs the module {}, which this program was built without", subject, module);
}

coord::Fallible check_module_of(std::string_view key) {
    const auto& missing = module_sections().missing;
    const auto found = missing.find(key);
    if (found == missing.end()) return {};
    return coord::failure(name_missing_module(fmt::format("\"{}\"", key), found->second));
}

void read_module_sections(TableReader& top, Config& config) {
    for (const auto& section : module_sections().present) section.read(top, config);
    for (const auto& [key, module] : module_sections().missing) {
        // The packages' roster.toml has tables without keys.
        if (!std::ranges::all_of(top.take_tables(key), &toml::table::empty))
            top.report(check_module_of(key).why(), key);
    }
}

}  // namespace agent::config
