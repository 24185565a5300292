#include "agent/cli/resolver/host_change.hpp"

#include "agent/cli/resolver/host_resolver.hpp"
#include "coord/base/file.hpp"

#include <algorithm>
#include <fcntl.h>
#include <linux/stat.h>
#include <stdexcept>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;

bool has_attribute(const fs::path& path, std::uint64_t attribute) {
    struct ::statx found {};
    return ::statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS, &found) == 0 &&
           (found.stx_attributes & attribute) != 0;
}

// A mount point cannot be replaced by another file. Truncates last, so that the first line, which tells who
// wrote the file, is always there.
void write_in_place(const fs::path& path, const std::string& text) {
    coord::File file(path, coord::File::Mode::update);
    file.write_at(0, text);
    fs::resize_file(path, text.size());
    file.sync();
}

void write_whole(const fs::path& given, const std::string& text) {
    std::error_code error;
    const auto path = fs::is_symlink(given, error) ? fs::weakly_canonical(given) : given;
    if (has_attribute(path, STATX_ATTR_IMMUTABLE)) {
        throw std::runtime_error(path.string() + " is immutable: run 'chattr -i " + path.string() +
                                 "', then run this again");
    }
    if (has_attribute(path, STATX_ATTR_MOUNT_ROOT)) return write_in_place(path, text);
    const auto status = fs::status(path, error);
    const auto mode = fs::exists(status) ? status.permissions() : fs::perms(0644);
    coord::replace_file(path, text, static_cast<::mode_t>(mode));
}

void make_link(const fs::path& path, const std::string& target) {
    auto beside = path;
    beside += ".new";
    std::error_code ignored;
    fs::remove(beside, ignored);
    fs::create_symlink(target, beside);
    coord::rename_durably(beside, path);
}

}  // namespace

void HostChange::remember(const fs::path& path) {
    Before before{path, {}, {}};
    std::error_code error;
    if (fs::is_symlink(path, error) && !fs::exists(path, error)) {
        before.target = fs::read_symlink(path).string();
    } else if (fs::exists(path, error)) {
        before.text = read_file(path);
    }
    before_.push_back(std::move(before));
}

bool HostChange::write(const fs::path& path, const std::string& text) {
    std::error_code error;
    if (fs::exists(path, error) && read_file(path) == text) return false;
    remember(path);
    ::umask(022);  // Services must read a new folder, and only root may change it.
    fs::create_directories(path.parent_path());
    write_whole(path, text);
    return true;
}

bool HostChange::link(const fs::path& path, const std::string& target) {
    std::error_code error;
    if (fs::is_symlink(path, error) && fs::read_symlink(path) == target) return false;
    remember(path);
    make_link(path, target);
    return true;
}

bool HostChange::remove(const fs::path& path) {
    std::error_code error;
    if (!fs::exists(fs::symlink_status(path, error))) return false;
    remember(path);
    fs::remove(path);
    return true;
}

bool HostChange::is_new(const fs::path& path) const {
    const auto first = std::ranges::find(before_, path, &Before::path);
    return first != before_.end() && !first->text && !first->target;
}

void HostChange::undo() {
    for (; !before_.empty(); before_.pop_back()) {
        const auto& [path, text, target] = before_.back();
        // The change may have failed, for a reason that lasts.
        if (text && read_file(path) == *text) continue;
        if (text) {
            write_whole(path, *text);
        } else if (target) {
            make_link(path, *target);
        } else {
            fs::remove(path);
        }
    }
}

}  // namespace agent::cli
