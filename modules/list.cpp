// Tested by: tests/system/without_modules_test.py
#include "modules/list.hpp"

#include "modules/consul_move/module.hpp"
#include "modules/containers/module.hpp"
#include "modules/fleet/module.hpp"
#include "modules/kubernetes/module.hpp"
#include "modules/page/module.hpp"
#include "modules/xds/module.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#ifndef ROSTER_WITHOUT
#define ROSTER_WITHOUT ""  // NOLINT(cppcoreguidelines-macro-usage): CMake sets it, as "page,fleet"
#endif

namespace agent::modules {
namespace {

// What users know of a module. A program without the module refuses each of these by name.
struct Names {
    std::string_view module;
    std::vector<std::string_view> keys = {};  // of roster.toml
    std::vector<std::string_view> commands = {};
    std::vector<std::string_view> paths = {};  // Those below them count, too.
};

void refuse(extension::Program& program, const Names& names) {
    for (const auto key : names.keys) program.sections.missing.emplace(key, names.module);
    for (const auto name : names.commands) program.command_line.missing.emplace(name, names.module);
    program.api.refusals.emplace_back([names](const http::Api&,
                                              const http::Request& request,
                                              bool) -> std::optional<http::Response> {
        const auto is_asked = [below = request.target.path + "/"](std::string_view path) {
            return below.starts_with(path);
        };
        if (std::ranges::none_of(names.paths, is_asked)) return std::nullopt;
        return http::plain(501, config::name_missing_module("This route", names.module));
    });
}

constexpr bool has(std::string_view module) {
    return std::string_view(ROSTER_WITHOUT).find(module) == std::string_view::npos;
}

// In the order in which their parts start.
extension::Program attach_all() {
    extension::Program program;
    if constexpr (has("containers"))
        containers::attach(program);
    else
        refuse(program, {.module = "containers", .keys = {"containers"}});

    if constexpr (has("kubernetes"))
        kubernetes::attach(program);
    else
        refuse(program, {.module = "kubernetes", .keys = {"kubernetes"}});

    if constexpr (has("consul_move"))
        consul_move::attach(program);
    else
        refuse(program,
               {.module = "consul_move",
                .keys = {"consul"},
                .commands = {"import", "export", "bridge"},
                .paths = {"/v1/roster/copied/"}});

    if constexpr (has("page"))
        http::page::attach(program);
    else
        refuse(program,
               {.module = "page", .keys = {"http.page"}, .paths = {"/ui/", "/v1/roster/page/"}});

    if constexpr (has("xds"))
        xds::attach(program);
    else
        refuse(program, {.module = "xds", .keys = {"xds"}});

    if constexpr (has("fleet"))
        fleet::attach(program);
    else
        refuse(program,
               {.module = "fleet",
                .keys = {"command", "files", "repair"},
                .commands =
                    {"barrier", "elect", "files", "id", "jobs", "lock", "locks", "queue", "share"},
                .paths = {"/v1/roster/commands/",
                          "/v1/roster/files/",
                          "/v1/roster/ids/",
                          "/v1/roster/jobs/",
                          "/v1/roster/locks/",
                          "/v1/roster/progress/",
                          "/v1/roster/queue/",
                          "/v1/roster/shares/"}});
    return program;
}

}  // namespace

const extension::Program& program() {
    static const auto all = attach_all();
    return all;
}

}  // namespace agent::modules

const agent::config::ModuleSections& agent::config::module_sections() {
    return modules::program().sections;
}
