#include "modules/fleet/jobs/settings.hpp"

#include "agent/base/config/table_reader.hpp"
#include "agent/base/model/pattern.hpp"
#include "agent/base/model/plain_name.hpp"
#include "agent/base/net/decimal.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <set>

namespace agent::jobs {
namespace {

constexpr std::size_t commands_max = 200;
constexpr std::size_t command_params_max = 16;

// "512M", "2G": powers of 1024, as in systemd.
config::Kind<std::uint64_t> memory_size() {
    return {"a size such as \"512M\" or \"2G\"",
            [](const toml::node& node) -> std::optional<std::uint64_t> {
                constexpr std::string_view units = "KMGT";
                const auto written = node.value_exact<std::string>().value_or(" ");
                const auto unit = written.empty() ? std::string::npos : units.find(written.back());
                if (unit == std::string::npos) return std::nullopt;
                const auto number = net::parse_decimal(written.substr(0, written.size() - 1));
                if (!number || *number < 1 || *number >= 1 << 20) return std::nullopt;
                return static_cast<std::uint64_t>(*number) << (10 * (unit + 1));
            }};
}

bool is_known_to_reboot(const std::vector<std::string>& run) {
    const auto program = std::filesystem::path(run.front()).filename();
    const auto has = [&run](std::string_view word) {
        return std::find(run.begin(), run.end(), word) != run.end();
    };
    const auto has_verb = [&has](const std::string& verb) {
        return has(verb) || has(verb + ".target");
    };
    if (program == "systemctl")
        return has_verb("reboot") || has_verb("soft-reboot") || has_verb("kexec");
    if (program == "init" || program == "telinit") return has("6");
    return program == "reboot" || (program == "shutdown" && (has("-r") || has("--reboot")));
}

void check_params(config::TableReader& in, const CommandConfig& command) {
    if (command.params.size() > command_params_max)
        in.report("a command can have at most " + std::to_string(command_params_max) +
                      " parameters",
                  "params");
    for (const auto& [name, pattern] : command.params) {
        const auto mark = "{" + name + "}";
        const auto uses = [&mark](const auto& word) {
            return word.find(mark) != std::string::npos;
        };
        if (!is_plain_name(name))
            in.report("the parameter \"" + name +
                          "\" must have a name of letters, digits, hyphens and underscores",
                      "params");
        else if (const auto read = Pattern::compile(pattern); !read.value)
            in.report("the pattern of \"" + name + "\" is not a regular expression: " + read.error,
                      "params");
        else if (const auto whole = Pattern::compile(as_a_whole(pattern)); !whole.value)
            in.report("the pattern of \"" + name + "\" cannot match a whole text: " + whole.error,
                      "params");
        else if (uses(command.run.front()))
            in.report("a parameter cannot choose the program: " + mark +
                          " is allowed only in its arguments",
                      "run");
        else if (std::none_of(command.run.begin(), command.run.end(), uses))
            in.report("\"run\" does not use the parameter " + mark, "run");
    }
}

CommandConfig read_command(config::TableReader& in) {
    using std::chrono::hours;
    using std::chrono::milliseconds;
    const auto has_no_zero = [](const std::string& word) {
        return word.find('\0') == std::string::npos;
    };
    CommandConfig command;
    std::optional<bool> reboots;
    in.take("name",
            command.name,
            config::text_that(
                "a name of letters, digits, hyphens and underscores, such as \"restart-web\"",
                is_plain_name));
    in.take_list("run", command.run, config::text_that("a string", has_no_zero));
    in.take_map("params", command.params, config::text());
    in.take("user",
            command.user,
            config::text_that("a user of this host", [&](const std::string& user) {
                return !user.empty() && has_no_zero(user);
            }));
    in.take("timeout", command.timeout, config::duration(milliseconds(100), hours(12)));
    in.take("recovery", command.recovery, config::duration(milliseconds(0), hours(12)));
    in.take("reboots", reboots, config::boolean());
    in.take("memory_max", command.memory_max, memory_size());
    in.take("tasks_max", command.tasks_max, config::integer<std::uint64_t>(1, 1'000'000));
    in.take("cpu_percent_max", command.cpu_percent_max, config::integer<unsigned>(1, 100'000));
    in.finish();
    if (!in.has("name")) in.report("a command needs a \"name\"");
    if (command.run.empty() || !command.run.front().starts_with('/')) {
        if (!in.is_text("run"))
            in.report("a command needs \"run\": the absolute path of a program, then its arguments",
                      "run");
        return command;
    }
    command.reboots = reboots.value_or(is_known_to_reboot(command.run));
    if (command.reboots && command.recovery.count() == 0)
        in.report("a command that reboots needs time for it: \"recovery\" cannot be 0s",
                  "recovery");
    check_params(in, command);
    return command;
}

}  // namespace

std::string find_undeclared_param(const CommandConfig& command) {
    for (const auto& word : command.run) {
        const auto program = std::filesystem::path(word).filename().string();
        auto end_of_plain = word.size();
        // What follows these may be in their own language, such as {print}.
        for (const std::string own :
             {"awk", "jq", "perl", "python", "python3", "ruby", "sed", "xargs"}) {
            if (program == own || program.ends_with("awk")) return {};
            end_of_plain = std::min(end_of_plain, word.find(own + " "));
        }
        for (auto at = word.find('{'); at < end_of_plain; at = word.find('{', at + 1)) {
            const auto end = word.find_first_of("{}", at + 1);
            if (end == std::string::npos || word[end] != '}') continue;
            const auto name = word.substr(at + 1, end - at - 1);
            // ${HOME} of a shell, %{http_code} of curl, {{end}} of Go, ^{commit} and @{upstream} of
            // git, \p{L} and x{2} of a pattern.
            const auto before = std::string_view(word).substr(0, at);
            const auto is_before = [&](const char* mark) { return before.ends_with(mark); };
            const bool is_foreign =
                before == "@" ||
                std::ranges::any_of(std::array{"$", "%", "{", "^", " @", "\\", "\\p"}, is_before);
            if (is_foreign || !is_plain_name(name) || net::parse_decimal(name) ||
                command.params.contains(name))
                continue;
            return "the command \"" + command.name + "\" has {" + name +
                   "} in \"run\", but not in \"params\", so the program gets it as it is; if it is "
                   "a parameter, add params = { " +
                   name + " = \"PATTERN\" }";
        }
    }
    return {};
}

std::string as_a_whole(const std::string& pattern) { return "\\A(?:" + pattern + ")\\z"; }

void read_settings(config::TableReader& top, config::Config& config) {
    auto& commands = config.modules.edit<AllowedCommands>();
    std::set<std::string> names;
    for (const auto* table : top.take_tables("command")) {
        auto reader = top.inner(*table, "command");
        commands.push_back(read_command(reader));
        const auto& name = commands.back().name;
        config.repair_commands.push_back({name, !commands.back().params.empty()});
        if (!name.empty() && !names.insert(name).second)
            reader.report("another command has the name \"" + name + "\"", "name");
    }
    if (commands.size() > commands_max)
        top.report("at most " + std::to_string(commands_max) + " commands are allowed", "command");
}

}  // namespace agent::jobs
