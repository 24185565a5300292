#include "agent/base/host/disks.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace agent::host {
namespace {

constexpr std::uint64_t mib = 1U << 20U;

TEST(Disks, counts_the_lowest_limit_of_the_control_groups) {
    std::map<std::string, std::string> files{
        {"/proc/meminfo", "MemTotal: 1048576 kB\nMemFree: 1 kB\nMemAvailable: 524288 kB\n"},
        {"/proc/self/cgroup", "1:name=systemd:/x\n0::/apps/web\n"},
        {"/sys/fs/cgroup/apps/web/memory.max", "max\n"},
        {"/sys/fs/cgroup/apps/memory.max", "104857600\n"},
        {"/sys/fs/cgroup/apps/memory.current", "94371840\n"},
        {"/sys/fs/cgroup/apps/memory.stat", "anon 5\ninactive_file 10485760\n"}};
    const auto read = [&](const std::string& path) { return files[path]; };

    EXPECT_EQ(find_memory(read), (Memory{100 * mib, 20 * mib}));

    files["/sys/fs/cgroup/apps/memory.max"] = "max\n";
    EXPECT_EQ(find_memory(read), (Memory{1024 * mib, 512 * mib}));
}

TEST(Disks, tells_a_full_disk_from_one_that_fills) {
    const auto room = [](std::uint64_t free_bytes, std::uint64_t free_files, bool is_read_only) {
        return room_on({"/", 1000 * mib, free_bytes * mib, 1000, free_files, is_read_only});
    };
    EXPECT_EQ(room(60, 60, false), Room::enough);
    EXPECT_EQ(room(40, 60, false), Room::little);
    EXPECT_EQ(room(60, 40, false), Room::little);
    EXPECT_EQ(room(9, 60, false), Room::none);
    EXPECT_EQ(room(60, 0, false), Room::none);
    EXPECT_EQ(room(60, 60, true), Room::none);
    EXPECT_EQ(room_on({"/", 1000 * mib, 500 * mib, 0, 0}), Room::enough) << "btrfs counts no files";
}

TEST(Disks, a_full_disk_without_data_is_only_a_warning) {
    for (const auto* path : {"/boot", "/boot/efi", "/media/stick"})
        EXPECT_EQ(room_on({path, 1000 * mib, 0}), Room::little) << path;
    EXPECT_EQ(room_on({"/bootstrap", 1000 * mib, 0}), Room::none);
}

TEST(Disks, finds_the_local_disks_that_services_can_write_to) {
    const auto mounts = Mounts().find(
        "31 1 8:17 / /var/lib/my\\040data ro,noatime shared:1 master:2 - xfs /dev/sdb1 rw,attr2\n"
        "25 1 0:31 / / ro,relatime - overlay overlay rw,lowerdir=/a\n"
        "26 25 8:2 / /home ro - jfs /dev/sda2 rw\n"
        "27 25 0:5 / /proc rw - proc proc rw\n"
        "28 25 0:40 / /shared rw - nfs4 files:/shared rw\n"
        "29 25 7:0 / /image ro - ext4 /dev/loop0 ro\n"
        "30 25 cut\n",
        "");

    EXPECT_EQ(mounts, (std::vector<Mount>{{"/"}, {"/home"}, {"/var/lib/my data"}}));
}

TEST(Disks, tells_a_disk_that_has_turned_read_only_from_one_that_is_meant_to_be) {
    const std::string line = "26 25 8:2 / /srv ro - ext4 /dev/sda2 ";
    const std::vector<Mount> turned{{"/srv", true}};
    Mounts mounts;
    EXPECT_TRUE(mounts.find(line + "ro", "#/dev/sda2 /srv ext4 defaults").empty());
    EXPECT_EQ(mounts.find(line + "rw,errors=remount-ro", ""), std::vector<Mount>{{"/srv"}});
    EXPECT_EQ(mounts.find(line + "ro", ""), turned);
    EXPECT_EQ(mounts.find(line + "ro", ""), turned) << "it stays so";
    EXPECT_TRUE(mounts.find(line + "ro", "/dev/sda2 /srv ext4 noatime,ro 0 2").empty());

    EXPECT_EQ(Mounts().find(line + "ro", "UUID=1\t/srv/ ext4 errors=remount-ro 0 2"), turned);
    EXPECT_EQ(Mounts().find(line + "rw,errors=remount-ro,emergency_ro", ""), turned);
}

TEST(Disks, a_missing_folder_has_no_disk) { EXPECT_EQ(read_disk("/no/such/place"), std::nullopt); }

}  // namespace
}  // namespace agent::host
