#include "agent/overview/host_facts.hpp"

#include "agent/model/field_json.hpp"
#include "agent/model/field_reader.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <set>
#include <sstream>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

namespace agent::overview {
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
std::string find_group(const std::string& text) {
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

// The kernel writes a space as \040.
std::string with_spaces(std::string path) {
    constexpr std::string_view space = "\\040";
    for (auto at = path.find(space); at != std::string::npos; at = path.find(space, at))
        path.replace(at, space.size(), " ");
    return path;
}

}  // namespace

std::string encode(const HostFacts& facts) {
    return boost::json::serialize(fields_json(facts, &Keys::znode));
}

Parsed<HostFacts> decode_facts(std::string_view json) {
    if (json.size() > facts_bytes_max) return {std::nullopt, "it is too large"};
    return decode_fields<HostFacts>(json);
}

Room room_on(const Disk& disk) {
    constexpr std::uint64_t little = 5;
    constexpr std::uint64_t none = 1;
    const auto lacks = [&](std::uint64_t percent) {
        return is_below(disk.free_bytes, disk.bytes, percent) ||
               is_below(disk.free_files, disk.files, percent);
    };
    if (disk.is_read_only || lacks(none)) return Room::none;
    return lacks(little) ? Room::little : Room::enough;
}

std::string describe_full(const std::vector<Disk>& disks) {
    for (const auto& disk : disks) {
        if (disk.is_read_only) return "the disk of " + disk.path + " can only be read";
        if (room_on(disk) == Room::none) return "the disk of " + disk.path + " is full";
    }
    return {};
}

Memory find_memory(const ReadFile& read) {
    constexpr std::uint64_t kib = 1024;
    const auto host = read("/proc/meminfo");
    Memory memory{number_after(host, "MemTotal:") * kib, number_after(host, "MemAvailable:") * kib};
    auto group = find_group(read("/proc/self/cgroup"));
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

// A line: "36 25 8:17 / /srv ro,noatime shared:1 - ext4 /dev/sdb1 rw". The agent's sandbox makes each
// mount read-only, so only the last field tells whether others can write.
std::vector<std::string> find_mounts(const std::string& mountinfo) {
    constexpr std::size_t path_bytes_max = 200;
    constexpr std::array<std::string_view, 7> local{
        "ext2", "ext3", "ext4", "xfs", "btrfs", "f2fs", "zfs"};
    std::vector<std::string> folders;
    std::istringstream lines(mountinfo);
    for (std::string line; std::getline(lines, line);) {
        std::istringstream fields(line);
        std::string folder;
        std::string skipped;
        fields >> skipped >> skipped >> skipped >> skipped >> folder;
        while (fields >> skipped && skipped != "-") {
        }
        std::string type;
        std::string options;
        fields >> type >> skipped >> options;
        const bool is_local = std::find(local.begin(), local.end(), type) != local.end();
        const bool is_for_data =
            !(folder + "/").starts_with("/boot/") && !folder.starts_with("/media/");
        if (is_local && is_for_data && options.starts_with("rw") && folder.size() <= path_bytes_max)
            folders.push_back(with_spaces(std::move(folder)));
    }
    std::stable_sort(folders.begin(), folders.end(), [](const auto& a, const auto& b) {
        return a.size() < b.size();
    });
    return folders;
}

std::vector<Disk> read_disks(const std::filesystem::path& data_dir) {
    std::vector<Disk> disks;
    std::set<::dev_t> devices;
    const auto add = [&](std::optional<Disk> disk) {
        struct ::stat folder {};
        const bool is_folder =
            disk && ::stat(disk->path.c_str(), &folder) == 0 && S_ISDIR(folder.st_mode);
        if (is_folder && devices.insert(folder.st_dev).second) disks.push_back(std::move(*disk));
    };
    add(read_disk(data_dir));
    // The root of an immutable system is read-only on purpose.
    if (auto root = read_disk("/"); root && !root->is_read_only) add(std::move(root));
    for (const auto& folder : find_mounts(read_whole("/proc/self/mountinfo"))) {
        if (disks.size() >= disks_max) break;
        auto disk = read_disk(folder);
        if (disk) disk->is_read_only = false;
        add(std::move(disk));
    }
    return disks;
}

HostFacts read_host(const std::filesystem::path& data_dir) {
    HostFacts facts;
    double load = 0;
    if (::getloadavg(&load, 1) == 1) facts.load_percent = static_cast<std::uint32_t>(load * 100);
    facts.processors = static_cast<std::uint32_t>(std::max(::sysconf(_SC_NPROCESSORS_ONLN), 0L));
    facts.uptime_s = static_cast<std::int64_t>(read_limit(read_whole("/proc/uptime")));
    const auto memory = find_memory(read_whole);
    facts.memory_bytes = memory.bytes;
    facts.free_memory_bytes = memory.free_bytes;
    facts.disks = read_disks(data_dir);
    return facts;
}

}  // namespace agent::overview
