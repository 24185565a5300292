#include "agent/base/host/reload_command.hpp"

#include "agent/base/host/workers.hpp"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <sstream>

namespace agent::host {
namespace {

std::string base_name(const std::string& path) { return std::filesystem::path(path).filename(); }

std::vector<std::string> last_command_of(const std::vector<std::string>& command) {
    const bool is_shell = command.size() == 3 && command[1] == "-c" &&
                          (base_name(command[0]) == "sh" || base_name(command[0]) == "bash");
    if (!is_shell) return command;
    if (command[2].find("exit 0") != std::string::npos) return {};
    const auto line = command[2].substr(0, command[2].find_last_not_of("; \t\n") + 1);
    std::istringstream last(line.substr(line.find_last_of(";&\n") + 1));
    std::vector<std::string> words(std::istream_iterator<std::string>(last), {});
    if (!words.empty() && words.front() == "exec") words.erase(words.begin());
    return words;
}

std::optional<ReloadedProgram> parse_systemctl_reload(const std::vector<std::string>& words) {
    auto word = words.begin();
    if (base_name(*word) == "sudo")
        word = std::find_if(word + 1, words.end(), [](auto& one) { return !one.starts_with('-'); });
    if (words.end() - word != 3 || base_name(word[0]) != "systemctl") return std::nullopt;
    const auto name = word[2].substr(0, word[2].rfind(".service"));
    if (word[1].find("reload") == std::string::npos || !replaces_workers(name)) return std::nullopt;
    return ReloadedProgram{.name = name, .is_service = true};
}

std::optional<ReloadedProgram> parse_nginx_reload(const std::vector<std::string>& words) {
    ReloadedProgram program{base_name(words.front())};
    bool is_reload = false;
    for (std::size_t i = 1; i < words.size(); i += 2) {
        if (i + 1 == words.size() || !words[i].starts_with('-')) return std::nullopt;
        if (words[i] == "-s") is_reload = words[i + 1] == "reload";
        if (words[i] == "-c") program.config = words[i + 1];
    }
    return is_reload ? std::optional(program) : std::nullopt;
}

}  // namespace

std::optional<ReloadedProgram> find_reloaded_program(const std::vector<std::string>& command) {
    const auto words = last_command_of(command);
    if (words.empty()) return std::nullopt;
    const auto name = base_name(words.front());
    return name == "nginx" || name == "angie" ? parse_nginx_reload(words)
                                              : parse_systemctl_reload(words);
}

}  // namespace agent::host
