#include "agent/base/host/program_rights.hpp"

#include "agent/base/model/secret_text.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <linux/capability.h>
#include <sstream>
#include <string_view>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace agent::host {
namespace {

constexpr std::size_t words_read_max = 8;  // "env A=1 timeout 5m bash deploy.sh"
constexpr std::size_t script_bytes_max = 65536;

// The C library has no functions for capabilities.
using Capabilities = std::array<::__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3>;

Capabilities read_capabilities() {
    ::__user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
    Capabilities sets{};
    ::syscall(SYS_capget, &header, sets.data());
    return sets;
}

bool write_capabilities(Capabilities sets) {
    ::__user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
    return ::syscall(SYS_capset, &header, sets.data()) == 0;
}

bool may_kill_all_users() { return has_capability(CAP_KILL); }

bool is_executable_file(const std::string& file) {
    std::error_code missing;
    return std::filesystem::is_regular_file(file, missing) && ::access(file.c_str(), X_OK) == 0;
}

// As execvp(3) does. Returns the name itself if $PATH does not have it.
std::string find_program(const std::string& name) {
    const char* path = std::getenv("PATH");  // NOLINT(concurrency-mt-unsafe): it never changes
    if (path == nullptr || name.find('/') != std::string::npos) return name;
    std::istringstream folders(path);
    for (std::string folder; std::getline(folders, folder, ':');) {
        auto file = (folder.empty() ? "." : folder) + "/" + name;
        if (is_executable_file(file)) return file;
    }
    return name;
}

// Returns the beginning of a script; empty if the file is not a script.
std::string read_script(const std::string& file) {
    std::error_code missing;
    if (!std::filesystem::is_regular_file(file, missing)) return {};
    std::string text(script_bytes_max, '\0');
    std::ifstream in(file, std::ios::binary);
    in.read(text.data(), static_cast<std::streamsize>(text.size()));
    text.resize(static_cast<std::size_t>(in.gcount()));
    return text.starts_with("#!") ? text : std::string();
}

bool has_word(std::string_view line, std::string_view word) {
    const auto is_part = [](char c) {
        return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '-' || c == '.';
    };
    for (auto at = line.find(word); at != line.npos; at = line.find(word, at + 1)) {
        const auto end = at + word.size();
        if ((at == 0 || !is_part(line[at - 1])) && (end == line.size() || !is_part(line[end])))
            return true;
    }
    return false;
}

// Whether the file is set-user-ID or set-group-ID.
bool gives_rights(const char* file) {
    struct ::stat status {};
    return ::stat(file, &status) == 0 && (status.st_mode & (S_ISUID | S_ISGID)) != 0;
}

std::vector<std::string_view> commands_with_other_rights() {
    std::vector<std::string_view> names{"sudo", "doas", "pkexec"};
    // Postfix's sendmail starts postdrop, which tries for ever if it is not allowed to write to the queue.
    if (gives_rights("/usr/sbin/sendmail") || gives_rights("/usr/sbin/postdrop"))
        names.insert(names.end(), {"mail", "mailx", "sendmail"});
    return names;
}

std::string find_command(const std::string& script, const std::vector<std::string_view>& names) {
    std::istringstream lines(script);
    for (std::string line; std::getline(lines, line);) {
        const auto code = std::string_view(line).substr(0, line.find('#'));
        for (const auto name : names)
            if (has_word(code, name)) return std::string(name);
    }
    return {};
}

}  // namespace

bool is_program_limited() {
    return !may_kill_all_users() && ::prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) == 0;
}

int keep_killable() {
    if (may_kill_all_users()) return 0;
    if (::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return errno;
    auto sets = read_capabilities();
    auto& set = sets[CAP_TO_INDEX(CAP_SETUID)];
    constexpr auto dropped = CAP_TO_MASK(CAP_SETUID);
    if ((set.permitted & dropped) == 0) return 0;
    set.effective &= ~dropped;
    set.permitted &= ~dropped;
    set.inheritable &= ~dropped;
    return write_capabilities(sets) ? 0 : errno;
}

bool has_capability(unsigned capability) {
    return (read_capabilities()[CAP_TO_INDEX(capability)].effective & CAP_TO_MASK(capability)) != 0;
}

bool withhold_capabilities(std::initializer_list<unsigned> capabilities) {
    auto sets = read_capabilities();
    for (const auto capability : capabilities) {
        // EINVAL: this kernel does not know it.
        if (::prctl(PR_CAPBSET_DROP, capability, 0, 0, 0) != 0 && errno != EINVAL) return false;
        sets[CAP_TO_INDEX(capability)].inheritable &= ~CAP_TO_MASK(capability);
    }
    return write_capabilities(sets);
}

std::string find_command_fault(const std::string& table, const std::vector<std::string>& command) {
    if (command.empty()) return {};
    const auto file = find_program(command.front());
    if (file.find('/') != std::string::npos && is_executable_file(file)) return {};
    return "the command of " + table + " is missing or not executable: " + name_command(file);
}

bool runs_as_other_user(const std::string& program) {
    const auto file = find_program(program);
    struct ::stat status {};
    struct ::statvfs mount {};
    return ::stat(file.c_str(), &status) == 0 && S_ISREG(status.st_mode) &&
           (status.st_mode & S_ISUID) != 0 && status.st_uid != ::geteuid() &&
           ::statvfs(file.c_str(), &mount) == 0 && (mount.f_flag & ST_NOSUID) == 0 &&
           read_script(file).empty();  // The kernel ignores the bit of a script.
}

std::string find_limited_command(const std::vector<std::string>& words) {
    const auto names = commands_with_other_rights();
    for (std::size_t i = 0; i < std::min(words.size(), words_read_max); ++i) {
        auto found = find_command(words[i], names);
        if (found.empty()) found = find_command(read_script(find_program(words[i])), names);
        if (!found.empty()) return found;
    }
    return {};
}

}  // namespace agent::host
