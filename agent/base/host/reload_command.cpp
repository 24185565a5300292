#include "agent/base/host/reload_command.hpp"

#include "agent/base/host/workers.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <iterator>
#include <sstream>
#include <string_view>
#include <utility>

namespace agent::host {
namespace {

std::string base_name(const std::string& path) { return std::filesystem::path(path).filename(); }

// `sh -c LINE`, also with further options, as in `bash -ec LINE`.
bool is_shell_line(const std::vector<std::string>& command) {
    if (command.size() < 3 || !command[1].starts_with('-')) return false;
    const auto shell = base_name(command[0]);
    const auto& option = command[command.size() - 2];
    return (shell == "sh" || shell == "bash" || shell == "dash") && option.starts_with('-') &&
           option.ends_with('c');
}

// Whether the line has an `exit` whose status may be 0. That of `exit 1` and `a || exit` is not.
bool may_exit_well(const std::string& line) {
    std::string spaced;
    for (const char c : line) {
        const bool is_operator = std::string_view(";&|()\n").find(c) != std::string_view::npos;
        spaced += is_operator ? std::string{' ', c == '|' ? '|' : ';', ' '} : std::string{c};
    }
    std::istringstream in("; " + spaced + " ;");
    const std::vector<std::string> words(std::istream_iterator<std::string>(in), {});
    for (std::size_t i = 1; i + 1 < words.size(); ++i) {
        const auto& status = words[i + 1];
        const bool keeps_failure = words[i - 1] == "|" && (status == ";" || status == "$?");
        if (words[i] == "exit" && !keeps_failure && status.find_first_of("123456789") != 0)
            return true;
    }
    return false;
}

// Leaves out `>FILE`, `2> FILE` and the like.
std::vector<std::string> words_without_redirections(const std::string& command) {
    std::istringstream in(command);
    std::vector<std::string> words;
    for (std::string word; in >> word;) {
        const auto arrow = word.find_first_of("<>");
        if (word.find_first_not_of("0123456789") != arrow || arrow == std::string::npos)
            words.push_back(word.substr(0, arrow));
        if (word.ends_with('>') || word.ends_with('<')) in >> word;
    }
    return words;
}

std::vector<std::string> last_command_of(const std::vector<std::string>& command) {
    if (!is_shell_line(command)) return command;
    auto line = command.back().substr(0, command.back().find_last_not_of("; \t\n") + 1);
    if (may_exit_well(line)) return {};
    // These do not end a command.
    for (const auto& [joint, plain] :
         {std::pair{"\\\n", " "}, {"|\n", "| "}, {">&", ">"}, {"&>", " >"}}) {
        for (auto at = line.find(joint); at != std::string::npos; at = line.find(joint))
            line.replace(at, 2, plain);
    }
    const auto last = line.substr(line.find_last_of(";&\n") + 1);
    // It may be quoted for another host: `ssh edge 'nginx -t && systemctl reload nginx.service'`.
    const auto is_open = [&last](char quote) { return std::ranges::count(last, quote) % 2 != 0; };
    if (is_open('\'') || is_open('"') || last.find('|') != std::string::npos ||
        std::ranges::count(last, '(') != std::ranges::count(last, ')'))
        return {};
    auto words = words_without_redirections(last);
    if (words.empty() || words.back().ends_with('\'') || words.back().ends_with('"')) return {};
    if (words.front() == "exec") words.erase(words.begin());
    return words;
}

// Whether it is a program that runs a command on this host, an option, a number or a variable.
bool is_wrapper_word(const std::string& word) {
    constexpr std::array<std::string_view, 5> wrappers{"sudo", "doas", "env", "timeout", "nice"};
    return word.find_first_of("-0123456789") == 0 || word.find('=') != std::string::npos ||
           std::find(wrappers.begin(), wrappers.end(), base_name(word)) != wrappers.end();
}

std::optional<ReloadedProgram> parse_systemctl_reload(const std::vector<std::string>& words) {
    auto word = words.begin();
    while (words.end() - word > 3 && is_wrapper_word(*word)) word += *word == "-u" ? 2 : 1;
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
