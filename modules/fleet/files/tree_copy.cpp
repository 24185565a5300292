#include "modules/fleet/files/tree_copy.hpp"

#include "coord/base/file.hpp"

#include <array>
#include <cerrno>
#include <climits>
#include <dirent.h>
#include <fcntl.h>
#include <memory>
#include <sys/stat.h>
#include <unistd.h>

namespace agent::files {
namespace {

[[noreturn]] void fail_to_copy(const std::filesystem::path& to) {
    throw std::system_error(errno, std::generic_category(), "cannot write " + to.string());
}

// Call it last: until then, the copy is closed to others.
void copy_rights(int from, int copy, const std::filesystem::path& to) {
    struct ::stat old {};
    struct ::stat own {};
    if (::fstat(from, &old) != 0 || ::fstat(copy, &own) != 0) fail_to_copy(to);
    const bool is_same = old.st_uid == own.st_uid && old.st_gid == own.st_gid;
    // An agent without root may meet a file that root has replaced. The copy is then its own.
    if (!is_same && ::fchown(copy, old.st_uid, old.st_gid) != 0 && ::geteuid() == 0)
        fail_to_copy(to);
    if (::fchmod(copy, old.st_mode & 0777U) != 0 || ::fsync(copy) != 0) fail_to_copy(to);
}

void copy_content(int from, const std::filesystem::path& to) {
    coord::File copy(to, coord::File::Mode::create);
    std::string piece(1U << 16U, '\0');
    for (std::uint64_t offset = 0;;) {
        const auto count = ::read(from, piece.data(), piece.size());
        if (count < 0) fail_to_copy(to);
        if (count == 0) return copy_rights(from, copy.descriptor(), to);
        copy.write_at(offset, {piece.data(), static_cast<std::size_t>(count)});
        offset += static_cast<std::uint64_t>(count);
    }
}

void copy_entry(int folder, const char* name, const std::filesystem::path& to) {
    struct ::stat found {};
    if (::fstatat(folder, name, &found, AT_SYMLINK_NOFOLLOW) != 0) fail_to_copy(to);
    if (S_ISLNK(found.st_mode)) {
        std::array<char, PATH_MAX + 1> text{};
        if (::readlinkat(folder, name, text.data(), PATH_MAX) < 0 ||
            ::symlink(text.data(), to.c_str()) != 0)
            fail_to_copy(to);
    } else if (S_ISREG(found.st_mode)) {
        const int opened = ::openat(folder, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        if (opened < 0) fail_to_copy(to);
        const std::shared_ptr<void> closer(nullptr, [opened](void*) { ::close(opened); });
        copy_content(opened, to);
    } else if (S_ISDIR(found.st_mode)) {
        const int opened = ::openat(folder, name, O_RDONLY | O_NOFOLLOW | O_DIRECTORY | O_CLOEXEC);
        const std::unique_ptr<::DIR, int (*)(::DIR*)> list(
            opened < 0 ? nullptr : ::fdopendir(opened), ::closedir);
        if (!list || ::mkdir(to.c_str(), S_IRWXU) != 0) fail_to_copy(to);
        const int copy = ::open(to.c_str(), O_RDONLY | O_NOFOLLOW | O_DIRECTORY | O_CLOEXEC);
        if (copy < 0) fail_to_copy(to);
        const std::shared_ptr<void> closer(nullptr, [copy](void*) { ::close(copy); });
        while (const auto* entry = ::readdir(list.get())) {
            const std::string own = entry->d_name;
            if (own != "." && own != "..") copy_entry(opened, own.c_str(), to / own);
        }
        copy_rights(opened, copy, to);
    }
}

}  // namespace

void copy_tree(const std::filesystem::path& from, const std::filesystem::path& to) {
    copy_entry(AT_FDCWD, from.c_str(), to);
    coord::sync_directory(to.parent_path());
}

}  // namespace agent::files
