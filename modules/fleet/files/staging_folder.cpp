#include "modules/fleet/files/staging_folder.hpp"

#include "coord/base/file.hpp"
#include "modules/fleet/files/manifest.hpp"
#include "modules/fleet/files/tree_copy.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <set>
#include <sys/stat.h>
#include <tuple>
#include <unistd.h>
#include <utility>

namespace agent::files {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t edits_told_max = 5;
constexpr auto* current_link = "current";
constexpr auto* previous_link = "previous";
constexpr auto* originals = "v0";
constexpr auto* linked_file = "linked.json";  // a Manifest with the real paths that may be links
constexpr ::mode_t plain_mode = 0644;
constexpr ::mode_t open_mode = 0755;

[[noreturn]] void fail_to(const std::string& what, const fs::path& path) {
    throw std::system_error(errno, std::generic_category(), "cannot " + what + " " + path.string());
}

// The edge of this file: exceptions of the file system become failures.
template <class Work>
coord::Fallible attempt(Work work) {
    try {
        work();
    } catch (const fs::filesystem_error& failed) {
        return coord::failure("cannot change " + failed.path1().string() + ": " +
                              failed.code().message());
    } catch (const std::runtime_error& failed) {
        return coord::failure(failed.what());
    }
    return {};
}

template <class Work>
Parsed<std::invoke_result_t<Work>> attempt_for_value(Work work) {
    Parsed<std::invoke_result_t<Work>> result;
    result.error = attempt([&] { result.value = work(); }).why();
    return result;
}

bool is_there(const fs::path& path) { return fs::exists(fs::symlink_status(path)); }

// Empty if it is not a link.
fs::path read_link(const fs::path& link) {
    std::error_code none;
    return fs::read_symlink(link, none);
}

std::string without_slash(std::string name) {
    if (name.ends_with('/')) name.pop_back();
    return name;
}

// Returns the first of "name", "name.2", "name.3" that `is_free`.
template <class IsFree>
fs::path first_free(const fs::path& path, IsFree is_free) {
    auto free = path;
    for (unsigned number = 2; !is_free(free); ++number)
        free = path.string() + "." + std::to_string(number);
    return free;
}

fs::path manifest_of(const fs::path& version) { return version.string() + ".json"; }

fs::path hidden_beside(const fs::path& target, const char* suffix) {
    return target.parent_path() / ("." + target.filename().string() + suffix);
}

// The place of a link or a copy that is about to be exchanged with `target`.
fs::path spare_of(const fs::path& target) { return hidden_beside(target, ".roster-new"); }
fs::path first_aside_of(const fs::path& target) { return hidden_beside(target, ".before-roster"); }

// A staging folder that exists stays where it is. A new one goes beside the shortest real path.
fs::path find_staging_folder(const std::string& set, const Into& into) {
    fs::path best;
    for (const auto& [name, target] : into) {
        auto beside = fs::path(target).parent_path() / (".roster-" + set);
        std::error_code missing;
        if (fs::exists(beside, missing)) return beside;
        if (best.empty() || beside.native().size() < best.native().size()) best = beside;
    }
    return best;
}

// Empty if this host does not take the file.
fs::path real_path(const Into& into, const std::string& name) {
    for (const auto& [entry, target] : into) {
        if (without_slash(entry) == without_slash(name)) return target;
        if (is_within(name, entry)) return fs::path(target) / name.substr(entry.size());
    }
    return {};
}

Manifest make_manifest(const Label& label, const Into& into, const Files& files) {
    Manifest manifest{label, into};
    for (const auto& [name, file] : files) {
        if (!name.ends_with('/') && !real_path(into, name).empty())
            manifest.digests[name] = digest_of(file.content);
    }
    return manifest;
}

// Finds at the vote what would stop the switch.
void check_target(const std::string& name, const fs::path& target, const Files& files) {
    if (!has_entry(files, name))
        throw std::runtime_error("the version lacks " + name + ", which goes to " +
                                 target.string());
    if (::faccessat(AT_FDCWD, target.parent_path().c_str(), W_OK, AT_EACCESS) != 0)
        fail_to("write", target);
    const auto found = fs::status(target);
    const bool is_folder = name.ends_with('/');
    if (fs::exists(found) && !(is_folder ? fs::is_directory(found) : fs::is_regular_file(found)))
        throw std::runtime_error(target.string() + " is not a " +
                                 (is_folder ? "folder" : "regular file"));
    struct ::statx mounted {};
    if (::statx(AT_FDCWD, target.c_str(), AT_SYMLINK_NOFOLLOW, 0, &mounted) == 0 &&
        (mounted.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0)
        throw std::runtime_error(target.string() + " is a mount point, and cannot be replaced");
}

// A descriptor of the folder `below` in `top`. Neither `top` nor a part of `below` may be a link.
// Modes and owners are set through it, so root never changes what a link points to.
class OpenedFolder {
public:
    explicit OpenedFolder(const fs::path& top, const fs::path& below = {}) {
        constexpr int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
        descriptor_ = ::open(top.c_str(), flags);
        for (const auto& part : below) {
            if (descriptor_ < 0) break;
            ::close(std::exchange(descriptor_, ::openat(descriptor_, part.c_str(), flags)));
        }
        if (descriptor_ < 0) fail_to("open", top / below);
    }
    ~OpenedFolder() { ::close(descriptor_); }
    OpenedFolder(const OpenedFolder&) = delete;
    OpenedFolder& operator=(const OpenedFolder&) = delete;

    [[nodiscard]] int descriptor() const { return descriptor_; }

private:
    int descriptor_;
};

void open_to_all(const fs::path& folder) {
    if (::fchmod(OpenedFolder(folder).descriptor(), open_mode) != 0) fail_to("write", folder);
}

// Gives `staged` the owner and mode that `real` has now. If that is new, `staged` gets `mode` and
// the owner of the set's nearest folder. A file that was pushed as executable becomes so.
// Syncs the result.
void inherit(int staged, fs::path real, const fs::path& top, ::mode_t mode) {
    struct ::stat own {};
    if (::fstat(staged, &own) != 0) fail_to("write", real);
    struct ::stat old {};
    bool is_found = ::stat(real.c_str(), &old) == 0;
    const bool was_folder = S_ISDIR(old.st_mode);
    const bool is_folder = S_ISDIR(own.st_mode);
    if (is_found && was_folder == is_folder) {
        const bool gains_x = !was_folder && (mode & ~old.st_mode & S_IXUSR) != 0;
        mode = (old.st_mode & 0777U) | (gains_x ? (old.st_mode & 0444U) >> 2U : 0U);
    }
    const auto named = real;
    while (!is_found && real != top) {
        real = real.parent_path();
        is_found = ::stat(real.c_str(), &old) == 0;
    }
    const bool is_ours = !is_found || (old.st_uid == ::geteuid() && old.st_gid == ::getegid());
    if (::fchmod(staged, mode) != 0) fail_to("keep the mode of", named);
    if (!is_ours && ::fchown(staged, old.st_uid, old.st_gid) != 0)
        fail_to("keep the owner of", named);
    if (::fsync(staged) != 0) fail_to("write", named);
}

// Without root, a read-only folder must be opened first.
void remove_tree(const fs::path& path) {
    if (::geteuid() != 0 && fs::is_directory(fs::symlink_status(path))) {
        // If this fails, the removal says why.
        std::ignore = ::fchmodat(AT_FDCWD, path.c_str(), S_IRWXU, AT_SYMLINK_NOFOLLOW);
        for (const auto& entry : fs::directory_iterator(path)) remove_tree(entry.path());
    }
    fs::remove_all(path);
}

// Ignores the umask: programs must reach their files through it.
void make_open_folder(const fs::path& path) {
    if (is_there(path)) return;
    make_open_folder(path.parent_path());
    coord::make_directory(path);
    open_to_all(path);
}

bool has_written_files(const fs::path& version) {
    const auto manifest = read_manifest(manifest_of(version));
    if (!manifest) return false;
    const auto differences = compare(*manifest, version);
    return std::any_of(
        differences.begin(), differences.end(), [](const auto& one) { return one.is_file; });
}

}  // namespace

std::string describe_edits(const std::vector<std::string>& edits) {
    std::string text;
    for (const auto& edit : edits) {
        if (!text.empty()) text += &edit == &edits.back() ? " and " : ", ";
        text += edit;
    }
    return edits.empty() ? text : text + (edits.size() == 1 ? " was" : " were") + " edited by hand";
}

StagingFolder::StagingFolder(const std::string& set, Into into, std::function<void()> before_change)
    : into_(std::move(into)),
      folder_(find_staging_folder(set, into_)),
      before_change_(std::move(before_change)) {}

// ---- looking

// Relative where possible, so that it also works in a container that mounts the folder.
StagingFolder::Path StagingFolder::link_text(const std::string& name, const Path& target) const {
    const bool is_beside = target.parent_path() == folder_.parent_path();
    return (is_beside ? folder_.filename() : folder_) / current_link / without_slash(name);
}

bool StagingFolder::is_linked(const std::string& name, const Path& target) const {
    return read_link(target) == link_text(name, target);
}

Parsed<InstalledVersion> StagingFolder::look() const {
    return attempt_for_value([this] {
        InstalledVersion installed{.is_approved = !is_there(folder_ / previous_link)};
        installed.has_links = std::any_of(into_.begin(), into_.end(), [this](const auto& one) {
            return is_linked(one.first, one.second);
        });
        const auto version = read_link(folder_ / current_link);
        const auto manifest = read_manifest(manifest_of(folder_ / version));
        if (version.empty() || !manifest) return installed;
        installed.label = manifest->label;
        installed.is_complete = manifest->into == into_;
        installed.edits = find_edits();
        return installed;
    });
}

std::vector<std::string> StagingFolder::find_edits() const {
    const auto version = folder_ / read_link(folder_ / current_link);
    const auto manifest = read_manifest(manifest_of(version));
    if (!manifest) return {};
    Into known;  // these got the version when it was activated
    std::set_intersection(into_.begin(),
                          into_.end(),
                          manifest->into.begin(),
                          manifest->into.end(),
                          std::inserter(known, known.end()));
    std::set<std::string> edits;
    for (const auto& [name, target] : known) {
        const auto shown = is_linked(name, target) ? version / without_slash(name) : Path(target);
        for (const auto& difference : compare(*manifest, shown, name))
            edits.insert(real_path(known, difference.name));
    }
    std::vector<std::string> first(edits.begin(), edits.end());
    first.resize(std::min(first.size(), edits_told_max));
    return first;
}

StagingFolder::Path StagingFolder::find_sealed(const Label& label) const {
    Path found;
    std::ignore = attempt([&] {
        if (label.number == 0 && is_there(folder_ / originals)) found = folder_ / originals;
        for (const auto& entry : fs::directory_iterator(folder_)) {
            const auto& version = entry.path();
            if (version.filename() == read_link(folder_ / current_link)) continue;
            const auto manifest = read_manifest(manifest_of(version));
            const bool is_same = manifest && manifest->label == label && manifest->into == into_;
            if (is_same && compare(*manifest, version).empty()) found = version;
        }
    });
    return found;
}

// ---- staging

Parsed<StagingFolder::Path> StagingFolder::stage(const Label& label, const Files& files) {
    Path staged;
    const auto written = attempt([&] {
        for (const auto& [name, target] : into_) check_target(name, target, files);
        before_change_();
        make_open_folder(folder_);
        prune();
        staged = first_free(folder_ / ("v" + std::to_string(label.number)),
                            [](const auto& path) { return !is_there(path); });
        write_files(staged, files);
    });
    if (!written.failed()) return {std::move(staged), {}};
    if (!staged.empty()) drop(staged);
    return {{}, written.why()};
}

void StagingFolder::prune() {
    const std::set<Path> used{
        originals, read_link(folder_ / current_link), read_link(folder_ / previous_link)};
    std::vector<Path> unused;
    for (const auto& entry : fs::directory_iterator(folder_)) {
        const bool is_version = fs::is_directory(entry.symlink_status());
        if (is_version && !used.contains(entry.path().filename()) && !has_written_files(entry))
            unused.push_back(entry);
    }
    for (const auto& version : unused) drop(version);
}

// The folder is closed to others until its owners and modes are set.
void StagingFolder::write_files(const Path& staged, const Files& files) {
    before_change_();
    fs::remove(manifest_of(staged));
    coord::make_directory(staged);
    for (const auto& [entry, target] : into_) {
        make_open_folder((staged / without_slash(entry)).parent_path());
        std::set<Path, std::greater<>> folders;
        for (auto one = files.lower_bound(entry); one != files.end(); ++one) {
            const auto& [name, file] = *one;
            if (!is_within(name, entry)) break;
            before_change_();
            coord::make_directory((staged / name).parent_path());
            for (auto above = Path(name).parent_path(); is_within(above.string() + "/", entry);
                 above = above.parent_path())
                folders.insert(above);
            if (name.ends_with('/')) continue;
            coord::File written(staged / name, coord::File::Mode::create);
            written.write_at(0, file.content);
            const auto mode = file.is_executable ? open_mode : plain_mode;
            inherit(written.descriptor(), real_path(into_, name), target, mode);
        }
        for (const auto& name : folders) {
            const OpenedFolder folder(staged, name);
            inherit(folder.descriptor(), real_path(into_, name), target, open_mode);
        }
        coord::sync_directory((staged / without_slash(entry)).parent_path());
    }
    open_to_all(staged);
    coord::sync_directory(staged);
}

coord::Fallible StagingFolder::seal(const Path& staged, const Label& label, const Files& files) {
    return attempt([&] {
        const auto manifest = make_manifest(label, into_, files);
        if (const auto changed = compare(manifest, staged); !changed.empty())
            throw std::runtime_error("the check has changed " + changed.front().name);
        before_change_();
        coord::replace_file(manifest_of(staged), encode(manifest));
    });
}

// Ignores errors: the next stage() tries again.
void StagingFolder::drop(const Path& staged) {
    std::error_code later;
    before_change_();
    fs::remove(manifest_of(staged), later);
    before_change_();
    fs::remove_all(staged, later);
}

// ---- switching

Parsed<std::string> StagingFolder::activate(const Path& sealed) {
    return attempt_for_value([&] {
        if (!is_there(folder_ / current_link)) {
            make_open_folder(folder_ / originals);
            make_link(originals, folder_ / current_link);
        }
        const auto former = read_link(folder_ / current_link);
        const auto edits = find_edits();
        std::string kept = has_written_files(folder_ / former) ? (folder_ / former).string() : "";
        if (!is_there(folder_ / previous_link)) make_link(former, folder_ / previous_link);
        release_former_targets();
        const auto aside = link_targets();
        kept += (kept.empty() || aside.empty() ? "" : ", ") + aside;
        switch_to(sealed.filename());
        return describe_edits(edits) + (edits.empty() || kept.empty() ? "" : "; kept in " + kept);
    });
}

// A real path that is no longer configured gets its file back instead of the link.
void StagingFolder::release_former_targets() {
    const auto linked = read_manifest(folder_ / linked_file).value_or(Manifest());
    if (linked.into == into_) return;
    for (const auto& [name, target] : linked.into) {
        const auto now = into_.find(name);
        if (now == into_.end() || now->second != target) unlink_target(name, target);
    }
    before_change_();
    coord::replace_file(folder_ / linked_file, encode(Manifest{.into = into_}));
}

// Turns the real paths into links without changing what they show. Returns where edits are kept.
std::string StagingFolder::link_targets() {
    const auto version = folder_ / read_link(folder_ / current_link);
    const auto manifest = read_manifest(manifest_of(version)).value_or(Manifest());
    std::string kept;
    for (const auto& [name, target] : into_) {
        if (is_linked(name, target)) continue;
        const auto shown = version / without_slash(name);
        const auto known = manifest.into.find(name);
        const bool is_known = known != manifest.into.end() && known->second == target;
        const auto spare = spare_of(target);
        before_change_();
        remove_tree(shown);
        remove_tree(spare);
        if (!is_there(target)) {
            make_link(link_text(name, target), target);
        } else if (is_known && compare(manifest, target, name).empty()) {
            copy_tree(target, shown);  // Its owners and modes may have changed.
            make_link(link_text(name, target), spare);
            exchange(target, spare);
            before_change_();
            remove_tree(spare);
        } else if (const auto aside = set_aside(name, target); is_known) {
            kept += (kept.empty() ? "" : ", ") + aside.string();
        }
    }
    return kept;
}

// The current version gets a link to the place where the file is about to be kept. Returns that.
StagingFolder::Path StagingFolder::set_aside(const std::string& name, const Path& target) {
    const auto shown = folder_ / current_link / without_slash(name);
    auto aside = make_room_aside(name, target);
    make_open_folder(shown.parent_path());
    make_link(aside, shown);
    make_link(link_text(name, target), aside);
    exchange(target, aside);
    return aside;
}

// A file is kept in a folder of its own, because logrotate also reads hidden files. Folders and
// relative links stay at their depth, so that links still resolve.
StagingFolder::Path StagingFolder::make_room_aside(const std::string& name, const Path& target) {
    const auto text = read_link(target);
    const bool is_covered = !name.ends_with('/') && (text.empty() || text.is_absolute());
    const auto is_free = [&](const Path& path) { return !is_there(path) || is_linked(name, path); };
    auto aside = first_free(first_aside_of(target), [&](const Path& path) {
        if (!is_covered) return is_free(path);
        return !is_there(path) ||
               (fs::is_directory(fs::symlink_status(path)) && is_free(path / target.filename()));
    });
    if (!is_covered) return aside;
    make_open_folder(aside);
    return aside / target.filename();
}

// Replaces our link with what it shows: a copy, or the file that was set aside.
void StagingFolder::unlink_target(const std::string& name, const Path& target) {
    if (!is_linked(name, target)) return;
    const auto shown = folder_ / current_link / without_slash(name);
    auto real = read_link(shown);
    before_change_();
    if (real.empty() && is_there(shown)) {
        real = spare_of(target);
        remove_tree(real);
        copy_tree(shown, real);
    }
    // A link to nothing would match patterns such as *.conf, and stop the program.
    if (!is_there(real)) {
        fs::remove(target);
        return;
    }
    exchange(real, target);
    fs::remove(real);
    if (real.parent_path() != target.parent_path()) ::rmdir(real.parent_path().c_str());
}

// Release 0.3.0 kept former files without a folder around them.
void StagingFolder::cover_former_files(const std::string& name, const Path& target) {
    const auto original = folder_ / originals / without_slash(name);
    first_free(first_aside_of(target), [&](const Path& former) {
        if (!fs::is_regular_file(fs::symlink_status(former))) return !is_there(former);
        const auto aside = make_room_aside(name, target);
        fs::rename(former, aside);
        if (read_link(original) == former) make_link(aside, original);
        return false;
    });
}

// `other` is a link.
void StagingFolder::exchange(const Path& one, const Path& other) {
    before_change_();
    if (::renameat2(AT_FDCWD, one.c_str(), AT_FDCWD, other.c_str(), RENAME_EXCHANGE) != 0) {
        if (errno != EINVAL) fail_to("replace", one);
        // NFS and some others cannot exchange names, so the real path is missing for a moment.
        const auto text = fs::read_symlink(other);
        fs::remove(other);
        fs::rename(one, other);
        fs::create_symlink(text, one);
    }
    coord::sync_directory(one.parent_path());
    if (other.parent_path() != one.parent_path()) coord::sync_directory(other.parent_path());
}

void StagingFolder::make_link(const Path& text, const Path& link) {
    before_change_();
    ::unlink(link.c_str());  // of a process that was killed
    if (::symlink(text.c_str(), link.c_str()) != 0) fail_to("write", link);
    coord::sync_directory(link.parent_path());
}

void StagingFolder::switch_to(const Path& text) {
    if (text != read_link(folder_ / current_link)) {
        const auto next = folder_ / "next";
        make_link(text, next);
        before_change_();
        coord::rename_durably(next, folder_ / current_link);
    }
    for (const auto& [name, target] : into_) unlink_target(name, target);
}

coord::Fallible StagingFolder::restore() {
    return attempt([this] {
        const auto good = read_link(folder_ / previous_link);
        if (good.empty()) return;
        if (good != read_link(folder_ / current_link)) link_targets();
        switch_to(good);
    });
}

coord::Fallible StagingFolder::approve() {
    return attempt([this] {
        before_change_();
        for (const auto& [name, target] : into_) remove_tree(spare_of(target));  // of a crash
        if (fs::remove(folder_ / previous_link)) coord::sync_directory(folder_);
        for (const auto& [name, target] : into_) {
            if (!name.ends_with('/') && !is_linked(name, target)) cover_former_files(name, target);
        }
    });
}

}  // namespace agent::files
