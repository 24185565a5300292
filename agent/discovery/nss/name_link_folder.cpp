#include "agent/discovery/nss/name_link_folder.hpp"

#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace agent::nss {
namespace {

constexpr const char* fresh = ".new";
constexpr ::mode_t readable_by_all = 0755;

// The agent's umask makes new folders private.
void make_folder(const std::filesystem::path& path) {
    if (::mkdir(path.c_str(), readable_by_all) != 0) return;
    const int made = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (made < 0) return;
    ::fchmod(made, readable_by_all);
    ::close(made);
}

}  // namespace

std::string NameLinkFolder::open() {
    if (folder_ >= 0) return {};
    make_folder(path_.parent_path());
    make_folder(path_);
    folder_ = ::open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (folder_ < 0) return failed_to("open");
    std::string failure;
    struct ::stat found {};
    if (::fstat(folder_, &found) != 0 || found.st_uid != ::geteuid()) {
        failure = path_.string() + " belongs to another user";
    } else if (::flock(folder_, LOCK_EX | LOCK_NB) != 0) {
        failure = "another agent writes to " + path_.string();
    } else if (::fchmod(folder_, readable_by_all) != 0) {
        failure = failed_to("open");
    }
    if (!failure.empty()) close();
    return failure;
}

void NameLinkFolder::close() {
    if (folder_ >= 0) ::close(std::exchange(folder_, -1));
}

std::string NameLinkFolder::put(const std::string& name, const std::string& target) {
    if (auto failure = open(); !failure.empty()) return failure;
    const auto make = [&] { return ::symlinkat(target.c_str(), folder_, fresh) == 0; };
    // A killed agent may have left the link behind.
    const bool is_made =
        make() || (errno == EEXIST && ::unlinkat(folder_, fresh, 0) == 0 && make());
    if (is_made && ::renameat(folder_, fresh, folder_, name.c_str()) == 0) return {};
    auto failure = failed_to("write to");
    ::unlinkat(folder_, fresh, 0);
    ::unlinkat(folder_, name.c_str(), 0);
    close();  // If the folder has been removed, the next call creates it again.
    return failure;
}

std::string NameLinkFolder::remove(const std::string& name) {
    if (auto failure = open(); !failure.empty()) return failure;
    if (::unlinkat(folder_, name.c_str(), 0) == 0 || errno == ENOENT) return {};
    return failed_to("remove a link from");
}

std::vector<std::string> NameLinkFolder::list() {
    std::vector<std::string> names;
    if (!open().empty()) return names;
    std::error_code error;
    std::filesystem::directory_iterator entry(path_, error);
    for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error))
        names.push_back(entry->path().filename().string());
    return names;
}

std::string NameLinkFolder::failed_to(const std::string& what) const {
    return "cannot " + what + " " + path_.string() + ": " + std::strerror(errno);
}

}  // namespace agent::nss
