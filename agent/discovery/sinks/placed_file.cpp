#include "agent/discovery/sinks/placed_file.hpp"

#include "agent/base/host/saved_time.hpp"
#include "coord/base/file.hpp"

#include <cerrno>
#include <cstring>
#include <fstream>
#include <sstream>
#include <stdexcept>
#include <sys/stat.h>
#include <unistd.h>

namespace agent::sinks {
namespace {

namespace fs = std::filesystem;

constexpr ::mode_t mode_of_new_files = 0644;

// A link to a file elsewhere stays a link.
fs::path target_of(const fs::path& path) {
    std::error_code unknown;
    auto target = fs::weakly_canonical(path, unknown);
    return unknown ? path : target;
}

fs::path beside(const fs::path& path, const std::string& suffix) {
    return path.parent_path() / ("." + path.filename().string() + suffix);
}

coord::Fallible failed_to(const std::string& what, const fs::path& path) {
    return coord::failure("cannot " + what + " " + path.string() + ": " + std::strerror(errno));
}

// The new file gets the owner and the mode of `old`, if there is one. They are set through its
// descriptor, so root never changes what a link points to.
coord::Fallible
write_file(const fs::path& path, const std::string& content, const fs::path& old = {}) {
    struct ::stat was {};
    const bool is_there = ::stat(old.c_str(), &was) == 0;
    try {
        const auto file =
            coord::replace_file(path, content, is_there ? was.st_mode & 0777U : mode_of_new_files);
        const bool is_ours = was.st_uid == ::geteuid() && was.st_gid == ::getegid();
        if (is_there && !is_ours && ::fchown(file.descriptor(), was.st_uid, was.st_gid) != 0)
            return failed_to("keep the owner of", old);
    } catch (const std::runtime_error& unwritable) {
        return coord::failure(unwritable.what());
    }
    return {};
}

}  // namespace

PlacedFile::PlacedFile(const fs::path& path)
    : path_(target_of(path)),
      candidate_(beside(path_, ".candidate")),
      last_good_(beside(path_, ".last-good")) {}

std::string PlacedFile::read() const {
    const std::ifstream in(path_, std::ios::binary);
    std::ostringstream text;
    text << in.rdbuf();  // Iterators would throw for a folder or a failing disk.
    return text.str();
}

bool PlacedFile::is_approved() const {
    std::error_code unknown;
    return !fs::exists(last_good_, unknown);
}

bool PlacedFile::is_first() const {
    std::error_code unknown;
    return fs::is_empty(last_good_, unknown);
}

coord::Fallible PlacedFile::stage(const std::string& content) {
    const auto now = host::time_to_save().stamp;
    auto written = write_file(candidate_, content, path_);
    host::stamp_file(candidate_, now);
    if (written.failed()) drop();
    return written;
}

void PlacedFile::drop() { ::unlink(candidate_.c_str()); }

coord::Fallible PlacedFile::withdraw_approval() {
    if (!is_approved() || ::link(path_.c_str(), last_good_.c_str()) == 0) return {};
    // A file that does not exist yet counts as empty.
    return errno == ENOENT ? write_file(last_good_, "") : failed_to("keep", path_);
}

coord::Fallible PlacedFile::swap() {
    if (auto kept = withdraw_approval(); kept.failed()) return kept;
    if (::rename(candidate_.c_str(), path_.c_str()) != 0) return failed_to("replace", path_);
    return {};
}

coord::Fallible PlacedFile::approve() {
    if (::unlink(last_good_.c_str()) != 0 && errno != ENOENT)
        return failed_to("remove", last_good_);
    return {};
}

coord::Fallible PlacedFile::restore() {
    if (::rename(last_good_.c_str(), path_.c_str()) != 0) return failed_to("restore", path_);
    return {};
}

}  // namespace agent::sinks
