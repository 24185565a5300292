#include "agent/base/host/writers.hpp"

#include <cerrno>
#include <cstring>
#include <sys/stat.h>
#include <unistd.h>

namespace agent::host {
namespace {

namespace fs = std::filesystem;

enum class Sticky { counts, is_no_excuse };

coord::Fallible find_fault(const fs::path& path, Sticky sticky) {
    struct ::stat found {};
    if (::lstat(path.c_str(), &found) != 0) {
        if (errno == ENOENT) return {};
        return coord::failure("cannot access " + path.string() + ": " + std::strerror(errno));
    }
    const bool is_ours = found.st_uid == 0 || found.st_uid == ::geteuid();
    const bool is_link = S_ISLNK(found.st_mode);
    const bool is_sticky = S_ISDIR(found.st_mode) && (found.st_mode & S_ISVTX) != 0;
    const bool is_shared = !is_link && (found.st_mode & (S_IWGRP | S_IWOTH)) != 0;
    if (is_ours && (!is_shared || (is_sticky && sticky == Sticky::counts))) return {};
    return coord::failure("users other than root can change " + path.string() +
                          ": run 'chown root " + path.string() + "' and 'chmod go-w " +
                          path.string() + "'");
}

// In a sticky folder such as /tmp, users cannot replace the folders of others, but they can add
// files.
coord::Fallible find_fault_above(const fs::path& path) {
    fs::path part;
    for (const auto& name : path) {
        part /= name;
        const auto sticky = part == path.parent_path() ? Sticky::is_no_excuse : Sticky::counts;
        if (auto fault = find_fault(part, sticky); fault.failed()) return fault;
    }
    return {};
}

}  // namespace

coord::Fallible check_writers(const fs::path& path) {
    std::error_code unknown;
    const auto absolute = fs::absolute(path, unknown);
    if (auto fault = find_fault_above(absolute); fault.failed()) return fault;
    return find_fault_above(fs::weakly_canonical(absolute, unknown));
}

}  // namespace agent::host
