#include "agent/cli/resolver/docker_arguments.hpp"

#include "agent/cli/host_program.hpp"
#include "agent/cli/resolver/container_dns.hpp"
#include "agent/cli/resolver/host_resolver.hpp"
#include "agent/cli/resolver/setup_steps.hpp"
#include "coord/base/fallible.hpp"

#include <cstddef>
#include <iomanip>
#include <istream>
#include <iterator>
#include <map>
#include <sstream>
#include <string>
#include <vector>

namespace agent::cli {
namespace {

using UnitVariables = std::map<std::string, std::string>;

// Without systemd, Docker's init scripts act like this unit.
constexpr const char* docker_init_script =
    "ExecStart={ argv[]=$DOCKER_OPTS ; }\nEnvironmentFiles=/etc/default/docker\n";

std::vector<std::string> shown_values(const std::string& shown, const std::string& key) {
    std::vector<std::string> values;
    std::istringstream lines(shown);
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with(key + "=")) values.push_back(line.substr(key.size() + 1));
    }
    return values;
}

void assign_unit_variable(std::string assignment, UnitVariables& variables) {
    std::erase_if(assignment, [](char c) { return c == '"' || c == '\''; });
    if (const auto at = assignment.find('='); at != std::string::npos)
        variables[assignment.substr(0, at)] = assignment.substr(at + 1);
}

// A comment becomes a variable whose name begins with '#'.
void read_unit_variables(const std::string& path, UnitVariables& variables) {
    auto text = read_file(path);
    for (auto at = text.find("\\\n"); at != std::string::npos; at = text.find("\\\n", at))
        text.erase(at, 2);
    std::istringstream lines(text);
    for (std::string line; std::getline(lines >> std::ws, line);)
        assign_unit_variable(line, variables);
}

UnitVariables find_unit_variables(const std::string& shown) {
    UnitVariables variables;
    for (const auto& list : shown_values(shown, "Environment")) {
        std::istringstream words(list);
        for (std::string word; words >> std::quoted(word);) assign_unit_variable(word, variables);
    }
    for (const auto& file : shown_values(shown, "EnvironmentFiles"))
        read_unit_variables(file.substr(0, file.find(" (ignore_errors=")), variables);
    return variables;
}

}  // namespace

std::vector<std::string> parse_unit_arguments(const std::string& shown) {
    const std::string mark = "argv[]=";
    const auto at = shown.find(mark);
    if (at == std::string::npos) return {};
    auto variables = find_unit_variables(shown);
    std::string expanded;
    std::istringstream command(shown.substr(at + mark.size()));
    for (std::string word; command >> word && word != ";";) {
        if (word.starts_with('$')) {
            std::erase_if(word, [](char c) { return c == '$' || c == '{' || c == '}'; });
            word = variables[word];
        }
        expanded += word + " ";
    }
    std::istringstream words(expanded);
    return {std::istream_iterator<std::string>(words), std::istream_iterator<std::string>()};
}

std::vector<std::string> find_docker_arguments() {
    const Command show{
        "systemctl", "show", "--property=ExecStart,Environment,EnvironmentFiles", "docker.service"};
    const auto next =
        parse_unit_arguments(has_systemd() ? run_to_end(show).output : docker_init_script);
    auto arguments = arguments_of("dockerd");
    arguments.insert(arguments.end(), next.begin(), next.end());
    return arguments;
}

// Docker does not start if a setting is both in its file and among its arguments.
coord::Fallible check_docker_arguments(const std::vector<std::string>& arguments,
                                       const std::string& server) {
    for (std::size_t i = 0; i < arguments.size(); ++i) {
        auto argument = arguments[i];
        const auto flag = argument.substr(0, argument.find('='));
        if (flag == "--dns")
            return coord::failure("Docker has the argument --dns, so it would not start with " +
                                  server + " in " + docker_file.string() +
                                  ": move the argument's servers to \"dns\" in that file, restart "
                                  "Docker, and run this again");
        if (flag != "--config-file") continue;
        if (argument == flag && i + 1 < arguments.size()) argument += " " + arguments[i + 1];
        if (!argument.ends_with(docker_file.string()))
            return coord::failure("Docker has the argument " + argument + ": move that file to " +
                                  docker_file.string() +
                                  ", drop the argument, restart Docker, and run this again");
    }
    return {};
}

}  // namespace agent::cli
