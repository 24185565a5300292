#include "agent/cli/cluster/unfinished_file.hpp"

#include "coord/base/file.hpp"

#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <stdexcept>
#include <sys/file.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;

// Returns whether this command now owns the open file, and the file still has this path. Only the
// owner may write, rename or remove it. On a file system without locks, every command is the owner.
bool claim_unfinished(int file, const fs::path& path) {
    if (::flock(file, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) return false;
    struct stat opened {};
    struct stat named {};
    return ::fstat(file, &opened) == 0 && ::lstat(path.c_str(), &named) == 0 &&
           opened.st_dev == named.st_dev && opened.st_ino == named.st_ino;
}

// A file without an owner is left from a command that was killed.
void remove_abandoned(const fs::path& path) {
    const int found = ::open(path.c_str(), O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (found < 0) {
        if (errno != ENOENT) fs::remove(path);  // It is a link, for example.
        return;
    }
    const __gnu_cxx::stdio_filebuf<char> closer(found, std::ios::out);
    if (claim_unfinished(found, path)) fs::remove(path);
}

int create_unfinished(const fs::path& path) {
    remove_abandoned(path);
    const int made = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (made < 0 && errno != EEXIST)
        throw std::runtime_error("cannot write " + path.string() + ": " + std::strerror(errno));
    if (made >= 0 && claim_unfinished(made, path)) return made;
    if (made >= 0) ::close(made);
    throw std::runtime_error("another command is writing " + path.string());
}

}  // namespace

UnfinishedFile::UnfinishedFile(fs::path path)
    : path_(std::move(path)), file_(create_unfinished(path_), std::ios::out | std::ios::binary) {}

UnfinishedFile::~UnfinishedFile() {
    std::error_code ignored;
    if (!is_kept_) fs::remove(path_, ignored);
}

void UnfinishedFile::keep_as(const fs::path& target) {
    if (!out_.flush() || ::fsync(file_.fd()) != 0)
        throw std::runtime_error("cannot write " + path_.string() + ": " + std::strerror(errno));
    coord::rename_durably(path_, target);
    is_kept_ = true;
}

}  // namespace agent::cli
