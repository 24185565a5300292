#include "modules/fleet/jobs/allowed_command.hpp"

#include "agent/base/model/pattern.hpp"
#include "agent/base/model/plain_name.hpp"
#include "coord/base/encoding.hpp"
#include "modules/fleet/jobs/progress.hpp"
#include "modules/fleet/jobs/settings.hpp"

#include <algorithm>

namespace agent::jobs {
namespace {

bool is_plain_text(std::string_view text) {
    while (!text.empty()) {
        const auto [bytes, point] = coord::first_character(text);
        if (!point || *point < U' ' || (*point >= U'\x7F' && *point <= U'\x9F')) return false;
        text.remove_prefix(bytes);
    }
    return true;
}

coord::Fallible match_params(const CommandConfig& command, const Params& params) {
    for (const auto& [name, value] : params)
        if (!command.params.contains(name))
            return coord::failure(command.name + " has no parameter \"" + name + "\"");
    for (const auto& [name, pattern] : command.params) {
        const auto given = params.find(name);
        if (given == params.end())
            return coord::failure(command.name + " needs the parameter " + name + "=" + pattern);
        const auto compiled = Pattern::compile(as_a_whole(pattern));
        if (!compiled.value || !compiled.value->is_in(given->second))
            return coord::failure("the parameter " + name + " must match " + pattern);
    }
    return {};
}

std::string with_params(std::string_view word, const Params& params) {
    std::string filled;
    while (!word.empty()) {
        const auto end = word.front() == '{' ? word.find('}') : std::string_view::npos;
        const auto param = end == std::string_view::npos
                               ? params.end()
                               : params.find(std::string(word.substr(1, end - 1)));
        filled += param == params.end() ? word.substr(0, 1) : param->second;
        word.remove_prefix(param == params.end() ? 1 : end + 1);
    }
    return filled;
}

}  // namespace

coord::Fallible check_params(const Params& params) {
    if (params.size() > params_max)
        return coord::failure("a command can have at most " + std::to_string(params_max) +
                              " parameters");
    for (const auto& [name, value] : params) {
        if (!is_plain_name(name))
            return coord::failure(
                "the name of a parameter must have letters, digits, hyphens and underscores "
                "only");
        if (value.size() > param_bytes_max)
            return coord::failure("the parameter " + name + " is longer than " +
                                  std::to_string(param_bytes_max) + " bytes");
        if (!is_plain_text(value))
            return coord::failure("the parameter " + name +
                                  " must be one line of text, without control characters");
    }
    return {};
}

Parsed<CommandConfig> allow_command(const std::vector<CommandConfig>& commands,
                                    const RunRequest& request) {
    const auto found = std::find_if(commands.begin(), commands.end(), [&](const auto& command) {
        return command.name == request.command;
    });
    if (found == commands.end())
        return {{}, "its configuration has no [[command]] \"" + request.command + "\""};
    if (const auto valid = check_params(request.params); valid.failed()) return {{}, valid.why()};
    if (const auto matched = match_params(*found, request.params); matched.failed())
        return {{}, matched.why()};
    auto command = *found;
    for (auto& word : command.run) word = with_params(word, request.params);
    return {std::move(command), {}};
}

std::vector<std::pair<std::string, std::string>> environment_of(const RunRequest& request,
                                                                const std::string& api) {
    std::vector<std::pair<std::string, std::string>> variables;
    if (!api.empty()) variables.emplace_back("ROSTER_HTTP_ADDR", api);
    if (request.job == 0) return variables;
    const auto number = std::to_string(request.job);
    variables.emplace_back("ROSTER_JOB", number);
    variables.emplace_back("ROSTER_PROGRESS", std::string(job_progress) + number);
    return variables;
}

}  // namespace agent::jobs
