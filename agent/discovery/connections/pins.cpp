// Tested by: tests/system/virtual_test.py
#include "agent/discovery/connections/pins.hpp"

#include "coord/base/encoding.hpp"

#include <boost/crc.hpp>

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <sstream>
#include <sys/file.h>
#include <sys/socket.h>
#include <system_error>

namespace agent::connections {
namespace {

constexpr const char* pins_root = "/sys/fs/bpf/roster";
constexpr const char* networks_pin = "/sys/fs/bpf/roster/networks";
constexpr std::uint32_t networks_max = 1024;

std::uint64_t own_network() {
    const bpf::Handle socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    std::uint64_t cookie = 0;
    ::socklen_t size = sizeof cookie;
    if (::getsockopt(socket.get(), SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &size) != 0)
        throw std::system_error(
            errno, std::generic_category(), "cannot identify the network namespace");
    return cookie;
}

}  // namespace

bpf::LinkState PinnedHook::link() const {
    const auto first = bpf::read_link(bpf::open_pin(folder / hooked_calls.front().pin));
    for (const auto& call : hooked_calls)
        if (bpf::read_link(bpf::open_pin(folder / call.pin)).cgroup != first.cgroup) return {};
    return first;
}

PinnedHook place_hook(const std::filesystem::path& data_dir) {
    const auto directory = std::filesystem::weakly_canonical(data_dir / "").string();
    const auto name = directory.substr(0, directory.find_last_not_of('/') + 1);
    boost::crc_32_type hash;
    hash.process_bytes(name.data(), name.size());
    const auto network = own_network();
    const auto folder = std::to_string(network) + "-" + std::to_string(hash.checksum());
    return {std::filesystem::path(pins_root) / folder, network, {}, {}, name};
}

std::optional<PinnedHook> read_hook(const std::filesystem::path& folder) {
    std::error_code missing;
    std::istringstream words(std::filesystem::read_symlink(folder / "settings", missing).string());
    std::string range_word;
    std::string cgroup_word;
    std::string directory_word;
    words >> range_word >> cgroup_word >> directory_word;
    const auto range = net::parse_ipv4_range(range_word);
    const auto cgroup = coord::percent_decode(cgroup_word);
    const auto directory = coord::percent_decode(directory_word);
    if (!range || !cgroup || !directory) return std::nullopt;
    PinnedHook hook{folder, 0, *range, *cgroup, *directory};
    std::istringstream(folder.filename().string()) >> hook.network;
    return hook;
}

std::vector<PinnedHook> list_hooks() {
    std::vector<PinnedHook> hooks;
    std::error_code missing;
    for (const auto& entry : std::filesystem::directory_iterator(pins_root, missing))
        if (auto hook = read_hook(entry.path())) hooks.push_back(std::move(*hook));
    return hooks;
}

bpf::Handle lock_pins() {
    bpf::Handle lock(::open(bpf_file_system, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!lock.is_open() || ::flock(lock.get(), LOCK_EX) != 0)
        throw std::system_error(errno, std::generic_category(), "cannot lock /sys/fs/bpf");
    return lock;
}

bpf::Handle announce_hook(const PinnedHook& hook) {
    namespace fs = std::filesystem;
    fs::create_directories(hook.folder);
    fs::permissions(pins_root, fs::perms::owner_all);
    const auto is_plain = [](char c) { return c == '/' || coord::is_unreserved(c); };
    fs::remove(hook.folder / "settings_new");
    fs::create_symlink(net::format(hook.range) + " " +
                           coord::percent_encode(hook.cgroup, is_plain) + " " +
                           coord::percent_encode(hook.data_dir, is_plain),
                       hook.folder / "settings_new");
    fs::rename(hook.folder / "settings_new", hook.folder / "settings");
    auto networks = bpf::open_pin(networks_pin);
    if (!networks.is_open()) {
        networks = bpf::make_hash_map("roster_networks", 1, networks_max);
        bpf::pin(networks, networks_pin);
    }
    const char nothing = 0;
    if (!bpf::write_entry(networks, hook.network, &nothing))
        throw std::runtime_error("too many agents of this machine have virtual addresses");
    return networks;
}

void unpin_hook(const std::filesystem::path& folder) {
    // A link without a pin would be detached too, but only some time later.
    for (const auto& call : hooked_calls) bpf::detach(bpf::open_pin(folder / call.pin));
    std::filesystem::remove_all(folder);
    const auto others = list_hooks();
    if (others.empty()) std::filesystem::remove_all(pins_root);
    const auto networks = bpf::open_pin(networks_pin);
    for (const auto network : bpf::list_keys(networks))
        if (std::ranges::count(others, network, &PinnedHook::network) == 0)
            bpf::erase_entry(networks, network);
}

}  // namespace agent::connections
