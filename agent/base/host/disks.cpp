#include "agent/base/host/disks.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <limits>
#include <map>
#include <mutex>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <system_error>
#include <unistd.h>
#include <utility>
#include <vector>

namespace agent::host {
namespace {

constexpr std::uint64_t unlimited = std::numeric_limits<std::uint64_t>::max();

std::string read_whole(const std::string& path) {
    std::ifstream in(path);
    return {std::istreambuf_iterator<char>(in), {}};
}

// Returns the number after `key` in a text such as "MemTotal:  16 kB"; 0 if it is missing.
std::uint64_t number_after(const std::string& text, std::string_view key) {
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        if (!line.starts_with(key)) continue;
        return std::strtoull(line.c_str() + key.size(), nullptr, 10);
    }
    return 0;
}

// "max" and a missing file mean that there is no limit.
std::uint64_t read_limit(const std::string& text) {
    std::uint64_t limit = 0;
    const auto read = std::from_chars(text.data(), text.data() + text.size(), limit);
    return read.ec == std::errc() ? limit : unlimited;
}

// The control group of version 2, as in /proc/self/cgroup: "0::/system.slice/roster.service".
std::string find_own_group(const std::string& text) {
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);)
        if (line.starts_with("0::/")) return line.substr(3);
    return "/";
}

// The kernel gives up the pages of files that were not used lately before it kills a process.
Memory memory_of(const std::string& directory, const ReadFile& read) {
    const auto limit = read_limit(read(directory + "/memory.max"));
    if (limit == unlimited) return {unlimited, unlimited};
    const auto files = number_after(read(directory + "/memory.stat"), "inactive_file ");
    const auto current = read_limit(read(directory + "/memory.current"));
    const auto used = current == unlimited ? 0 : current - std::min(current, files);
    return {limit, limit - std::min(limit, used)};
}

bool is_below(std::uint64_t free, std::uint64_t all, std::uint64_t percent) {
    return all != 0 && free < all / 100 * percent;
}

// The kernel and /etc/fstab write a space as \040.
std::string unescape_folder(std::string path) {
    constexpr std::array<std::pair<std::string_view, char>, 4> escapes{
        {{"\\040", ' '}, {"\\011", '\t'}, {"\\012", '\n'}, {"\\134", '\\'}}};
    for (const auto& [escape, byte] : escapes)
        for (auto at = path.find(escape); at != std::string::npos; at = path.find(escape, at + 1))
            path.replace(at, escape.size(), 1, byte);
    return path;
}

bool has_mount_option(const std::string& options, const std::string& option) {
    return ("," + options + ",").find("," + option + ",") != std::string::npos;
}

// Returns for each folder of /etc/fstab whether it is mounted for writing.
std::map<std::string, bool> read_fstab(const std::string& fstab) {
    std::map<std::string, bool> folders;
    std::istringstream lines(fstab);
    for (std::string line; std::getline(lines, line);) {
        std::string source;
        std::string folder;
        std::string type;
        std::string options;
        std::istringstream(line) >> source >> folder >> type >> options;
        if (folder.size() > 1 && folder.ends_with('/')) folder.pop_back();
        if (!source.starts_with('#')) folders[folder] = !has_mount_option(options, "ro");
    }
    return folders;
}

struct MountLine {
    std::string id;
    std::string device;
    std::string folder;
    std::string type;
    std::string options;  // of the file system; the agent's sandbox makes each mount read-only
};

// "36 25 8:17 / /srv ro,noatime shared:1 - ext4 /dev/sdb1 rw"
MountLine read_mount_line(const std::string& line) {
    MountLine read;
    std::istringstream fields(line);
    std::string skipped;
    fields >> read.id >> skipped >> read.device >> skipped >> read.folder;
    while (fields >> skipped && skipped != "-") {
    }
    fields >> read.type >> skipped >> read.options;
    return read;
}

bool is_on_local_disk(std::string_view type) {
    constexpr std::array<std::string_view, 18> local{"bcachefs",
                                                     "btrfs",
                                                     "exfat",
                                                     "ext2",
                                                     "ext3",
                                                     "ext4",
                                                     "f2fs",
                                                     "fuseblk",
                                                     "hfsplus",
                                                     "jfs",
                                                     "msdos",
                                                     "nilfs2",
                                                     "ntfs3",
                                                     "reiserfs",
                                                     "ubifs",
                                                     "vfat",
                                                     "xfs",
                                                     "zfs"};
    return std::find(local.begin(), local.end(), type) != local.end();
}

bool holds_data(const Disk& disk) {
    return !(disk.path + "/").starts_with("/boot/") && disk.path != "/efi" &&
           !disk.path.starts_with("/media/");
}

std::vector<Disk> read_disks(const std::filesystem::path& data_dir,
                             const std::vector<Mount>& mounts) {
    constexpr std::size_t mounts_max = 1024;
    std::vector<Disk> disks;
    std::map<::dev_t, std::size_t> places;  // in `disks`
    const auto add = [&](std::optional<Disk> disk) {
        struct ::stat folder {};
        if (!disk || ::stat(disk->path.c_str(), &folder) != 0 || !S_ISDIR(folder.st_mode)) return;
        const auto [place, is_new] = places.emplace(folder.st_dev, disks.size());
        if (is_new)
            disks.push_back(std::move(*disk));
        else if (disk->is_read_only)
            disks[place->second].is_read_only = true;
    };
    add(read_disk(data_dir));
    for (std::size_t i = 0; i < std::min(mounts.size(), mounts_max); ++i) {
        auto disk = read_disk(mounts[i].folder);
        if (disk) disk->is_read_only = mounts[i].has_turned_read_only;
        if (disk && disk->is_read_only && !holds_data(*disk)) continue;
        add(std::move(disk));
    }
    if (disks.size() <= disks_max) return disks;
    std::stable_sort(disks.begin() + 1, disks.end(), [](const Disk& a, const Disk& b) {
        return room_on(a) > room_on(b);
    });
    disks.resize(disks_max);
    return disks;
}

class LinuxDisks final : public Disks {
public:
    std::vector<Disk> list(const std::filesystem::path& data_dir) override {
        return read_disks(data_dir, find_mounts());
    }
    [[nodiscard]] Load read_load() const override {
        double average = 0;
        if (::getloadavg(&average, 1) != 1) average = 0;
        return {.uptime_s = static_cast<std::int64_t>(read_limit(read_whole("/proc/uptime"))),
                .processors =
                    static_cast<std::uint32_t>(std::max(::sysconf(_SC_NPROCESSORS_ONLN), 0L)),
                .percent = static_cast<std::uint32_t>(average * 100),
                .memory = find_memory(read_whole)};
    }

private:
    std::vector<Mount> find_mounts() {
        const std::lock_guard lock(mutex_);
        return mounts_.find(read_whole("/proc/self/mountinfo"), read_whole("/etc/fstab"));
    }

    std::mutex mutex_;
    Mounts mounts_;
};

}  // namespace

Disks& linux_disks() {
    static LinuxDisks disks;
    return disks;
}

Room room_on(const Disk& disk) {
    constexpr std::uint64_t little = 5;
    constexpr std::uint64_t none = 1;
    const auto lacks = [&](std::uint64_t percent) {
        return is_below(disk.free_bytes, disk.bytes, percent) ||
               is_below(disk.free_files, disk.files, percent);
    };
    if (disk.is_read_only || lacks(none)) return holds_data(disk) ? Room::none : Room::little;
    return lacks(little) ? Room::little : Room::enough;
}

Memory find_memory(const ReadFile& read) {
    constexpr std::uint64_t kib = 1024;
    const auto host = read("/proc/meminfo");
    Memory memory{number_after(host, "MemTotal:") * kib, number_after(host, "MemAvailable:") * kib};
    auto group = find_own_group(read("/proc/self/cgroup"));
    while (group.size() > 1) {
        const auto limited = memory_of("/sys/fs/cgroup" + group, read);
        memory.bytes = std::min(memory.bytes, limited.bytes);
        memory.free_bytes = std::min(memory.free_bytes, limited.free_bytes);
        group.resize(group.rfind('/'));
    }
    return memory;
}

std::optional<Disk> read_disk(const std::string& path) {
    struct ::statvfs found {};
    if (::statvfs(path.c_str(), &found) != 0 || found.f_blocks == 0) return std::nullopt;
    return Disk{.path = path,
                .bytes = found.f_blocks * found.f_frsize,
                .free_bytes = found.f_bavail * found.f_frsize,
                .files = found.f_files,
                .free_files = found.f_favail,
                .is_read_only = (found.f_flag & ST_RDONLY) != 0};
}

std::vector<Mount> Mounts::find(const std::string& mountinfo, const std::string& fstab) {
    constexpr std::size_t path_bytes_max = 200;
    const auto listed = read_fstab(fstab);
    const auto before = std::exchange(for_writing_, {});
    std::vector<Mount> mounts;
    std::istringstream lines(mountinfo);
    for (std::string line; std::getline(lines, line);) {
        const auto [id, device, folder, type, options] = read_mount_line(line);
        const bool is_local = is_on_local_disk(type);
        if ((!is_local && folder != "/") || folder.size() > path_bytes_max) continue;
        auto key = id + " " + device + " " + folder;
        const auto entry = is_local ? listed.find(folder) : listed.end();
        const bool is_read_only = !has_mount_option(options, "rw");
        if (is_read_only && !(entry == listed.end() ? before.contains(key) : entry->second))
            continue;
        for_writing_.insert(std::move(key));
        // After an error, the ext4 of newer kernels still says "rw".
        const bool has_failed = has_mount_option(options, "emergency_ro");
        mounts.push_back({unescape_folder(folder), is_read_only || has_failed});
    }
    std::stable_sort(mounts.begin(), mounts.end(), [](const auto& a, const auto& b) {
        return a.folder.size() < b.folder.size();
    });
    return mounts;
}

}  // namespace agent::host
