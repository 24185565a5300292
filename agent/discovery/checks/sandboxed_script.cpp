#include "agent/discovery/checks/sandboxed_script.hpp"

#include <algorithm>
#include <array>
#include <csignal>
#include <string_view>
#include <vector>

namespace agent::checks {
namespace {

// These programs look for processes of all users.
constexpr std::array<std::string_view, 7> process_finders{
    "pidof", "pgrep", "pkill", "killall", "ps", "fuser", "check_procs"};
constexpr std::array<std::string_view, 3> code_generators{"node", "nodejs", "java"};
constexpr std::array<std::string_view, 11> before_a_command{
    "if", "then", "else", "elif", "while", "until", "do", "!", "{", "exec", "env"};
// The signals that end programs which were not allowed to generate code.
constexpr std::array ends_of_generators{SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGSEGV};

template <class List, class T>
bool is_one_of(const List& list, const T& value) {
    return std::find(list.begin(), list.end(), value) != list.end();
}

std::string_view program_name(std::string_view path) {
    return path.substr(path.rfind('/') + 1);  // npos + 1 is 0
}

// Returns the programs that a shell's command line starts: "test" and "pidof" in
// `test -n "$(/bin/pidof web)"`.
std::vector<std::string_view> programs_of(std::string_view line) {
    constexpr std::string_view separators = ";|&()`\n";
    std::vector<std::string_view> programs;
    bool is_next = true;
    while (!line.empty()) {
        const auto end = std::min(line.find_first_of(" \t;|&()`\n"), line.size());
        const auto word = line.substr(0, end);
        const bool stays = word.empty() || is_one_of(before_a_command, word) ||
                           word.find('=') != std::string_view::npos;  // a variable before it
        if (is_next && !stays) programs.push_back(program_name(word));
        is_next = is_next && stays;
        if (end == line.size()) break;
        if (separators.find(line[end]) != std::string_view::npos) is_next = true;
        line.remove_prefix(end + 1);
    }
    return programs;
}

std::vector<std::string_view> programs_of(const std::vector<std::string>& args) {
    if (args.empty()) return {};
    const auto program = program_name(args.front());
    const bool is_shell = program == "sh" || program == "bash" || program == "dash";
    if (is_shell && args.size() > 2 && args[1] == "-c")
        return programs_of(std::string_view(args[2]));
    return {program};
}

std::string allow_by(const std::string& setting) {
    return " To allow it, run 'systemctl edit roster', add the lines [Service] and " + setting +
           ", and restart the agent";
}

std::string processes_are_hidden() {
    return "ProtectProc= in the agent's unit hides the processes of other users." +
           allow_by("ProtectProc=default");
}

std::string code_is_forbidden() {
    return "MemoryDenyWriteExecute= in the agent's unit forbids generated code." +
           allow_by("MemoryDenyWriteExecute=no");
}

}  // namespace

std::string find_sandbox_fault(const CheckDefinition& check, const host::Sandbox& sandbox) {
    if (check.kind != CheckKind::script) return {};
    const auto is_interpreted = [](const auto& arg) {
        return arg.find("--jitless") != std::string::npos;
    };
    const bool may_generate = std::none_of(check.args.begin(), check.args.end(), is_interpreted);
    for (const auto program : programs_of(check.args)) {
        if (sandbox.protect_proc && is_one_of(process_finders, program))
            return std::string(program) + " cannot work: " + processes_are_hidden();
        if (sandbox.memory_deny_write_execute && may_generate &&
            is_one_of(code_generators, program))
            return std::string(program) + " cannot work: " + code_is_forbidden();
    }
    return {};
}

std::string explain_end(const host::ChildEnd& end, const host::Sandbox& sandbox) {
    if (sandbox.memory_deny_write_execute && is_one_of(ends_of_generators, end.signal))
        return "If it has a JIT compiler: " + code_is_forbidden();
    // A script that looked for a process and found none usually says nothing.
    if (sandbox.protect_proc && end.exit_code != 0 && end.output_bytes == 0)
        return "If it looks for a process: " + processes_are_hidden();
    return {};
}

}  // namespace agent::checks
