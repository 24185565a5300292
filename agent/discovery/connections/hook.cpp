// Tested by: tests/system/virtual_test.py
#include "agent/discovery/connections/hook.hpp"

#include "agent/discovery/connections/hook_program.hpp"
#include "agent/discovery/connections/host_state.hpp"
#include "agent/discovery/connections/routes.hpp"
#include "agent/discovery/connections/udp_sockets.hpp"
#include "coord/base/fallible.hpp"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <fstream>
#include <linux/magic.h>
#include <stdexcept>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <system_error>
#include <tuple>

namespace agent::connections {
namespace {

constexpr std::chrono::seconds warning_interval{5};
constexpr std::chrono::minutes udp_warning_lasts{1};
constexpr std::uint32_t used_max = 16'384;  // TCP targets, and addresses for UDP

bool is_mounted(const std::string& path, std::uint32_t magic) {
    struct ::statfs found {};
    return ::statfs(path.c_str(), &found) == 0 && static_cast<std::uint32_t>(found.f_type) == magic;
}

bpf::Handle open_hooked_cgroup(const std::string& cgroup) {
    for (const std::string root : {"/sys/fs/cgroup", "/sys/fs/cgroup/unified"}) {
        if (!is_mounted(root, CGROUP2_SUPER_MAGIC)) continue;
        bpf::Handle found(::open((root + cgroup).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
        if (found.is_open()) return found;
        const std::error_code error(errno, std::generic_category());
        const auto named = "the control group " + root + cgroup;
        if (error != std::errc::no_such_file_or_directory)
            throw std::system_error(error, "cannot open " + named);
        throw std::runtime_error(named +
                                 " does not exist; start its unit, or change connections.cgroup");
    }
    throw std::runtime_error(
        "no cgroup2 file system is mounted at /sys/fs/cgroup or /sys/fs/cgroup/unified");
}

std::uint64_t cgroup_id(const bpf::Handle& cgroup) {
    struct ::stat found {};
    ::fstat(cgroup.get(), &found);
    return found.st_ino;
}

bool is_at_or_below(const std::string& cgroup, const std::string& above) {
    return above == "/" || (cgroup + "/").starts_with(above + "/");
}

bpf::Handle load_hook_program(const HookedCall& call, ProgramOptions options) {
    try {
        return bpf::load_program(call.program, call.type, make_program(call.type, options));
    } catch (const std::system_error&) {
        options.sets_errno = false;
        return bpf::load_program(call.program, call.type, make_program(call.type, options));
    }
}

bool is_in_set(const bpf::Handle& set, net::Ipv4 address, std::uint16_t port) {
    char nothing = 0;
    return bpf::read_entry(set, pack_endpoint(address, port), &nothing);
}

// An earlier run has pinned its map, unless this is the first since the boot.
bpf::Handle keep_map(const std::filesystem::path& pin, bpf::Handle (*make)()) {
    auto map = bpf::open_pin(pin);
    if (!map.is_open()) {
        map = make();
        bpf::pin(map, pin);
    }
    return map;
}

std::string advise(const std::system_error& error) {
    const auto code = error.code().value();
    if (code == EPERM || code == EACCES || code == EROFS)
        return "; that needs CAP_BPF, CAP_NET_ADMIN and a writable /sys/fs/bpf, which most "
               "containers lack";
    if (code == EINVAL || code == ENOSYS || code == ENOPROTOOPT)
        return "; that needs Linux 5.14 with CONFIG_CGROUP_BPF";
    return "";
}

}  // namespace

coord::Parsed<HookReport> Hook::write(Writing how, const std::vector<Redirection>& redirections) {
    for (const auto& each : redirections)
        if (!config_.range.contains(each.address))
            return {{}, net::format_ipv4(each.address) + " is not in connections.range"};
    std::string trouble;
    try {
        keep_attached();
        for (const auto& each : redirections)
            if (how != Writing::missing || !map_->contains(each.address)) map_->write(each);
        if (how == Writing::everything) map_->keep_only(redirections);
        std::set<StuckSockets> stuck;
        if (how != Writing::missing) stuck = follow_with_udp(redirections);
        if (map_->is_full())
            trouble = "the kernel's table is full: it holds " + std::to_string(map_entries_max) +
                      " services and instances, and leaves out the others";
        return {HookReport{bpf::map_id(map_->handle()),
                           trouble.empty() ? warning_ : trouble,
                           std::move(stuck)},
                {}};
    } catch (const std::system_error& error) {
        if (map_) return {{}, error.what()};
        trouble = error.what() + advise(error);
    } catch (const std::runtime_error& error) {
        trouble = error.what();
    }
    map_.reset();
    std::ignore = remove_hook(data_dir_);
    return {HookReport{0, trouble}, {}};
}

std::set<StuckSockets> Hook::follow_with_udp(const std::vector<Redirection>& written) {
    RedirectionsByAddress used;
    for (const auto& each : written)
        if (is_in_set(udp_addresses_, each.address, 0)) used[each.address] = &each;
    if (used.empty()) return {};
    auto moved = move_udp_sockets(config_.cgroup, origins_, used);
    if (moved.lacks_privilege) {
        warning_ = "without CAP_SYS_PTRACE, UDP sockets stay with an instance that has gone";
        warning_until_ = std::chrono::steady_clock::now() + udp_warning_lasts;
    }
    return std::move(moved.stuck);
}

std::vector<std::uint16_t> Hook::find_used(net::Ipv4 address,
                                           std::vector<std::uint16_t> ports) const {
    std::erase_if(ports, [&](auto port) { return !is_in_set(tcp_targets_, address, port); });
    return ports;
}

void Hook::keep_attached() {
    if (!is_mounted(bpf_file_system, BPF_FS_MAGIC))
        throw std::runtime_error(
            "no BPF file system is mounted; run 'mount -t bpf -o mode=700 bpf /sys/fs/bpf'");
    const auto cgroup = open_hooked_cgroup(config_.cgroup);
    if (!map_ || pinned_.link().cgroup != cgroup_id(cgroup)) attach(cgroup);
    const auto now = std::chrono::steady_clock::now();
    if (now < warning_until_) return;
    warning_until_ = now + warning_interval;
    const auto lock = lock_pins();
    auto checked = check_routes();
    if (!checked.failed()) checked = check_rivals();
    if (!checked.failed()) checked = check_cilium(config_.cgroup);
    warning_ = checked.why();
}

void Hook::attach(const bpf::Handle& cgroup) {
    map_.reset();
    pinned_ = place_hook(data_dir_);
    pinned_.range = config_.range;
    pinned_.cgroup = config_.cgroup;
    const auto lock = lock_pins();
    // A route that comes when programs already use the range is only a warning.
    const auto before = read_hook(pinned_.folder);
    if (!before || before->range != config_.range)
        if (const auto routes = check_routes(); routes.failed())
            throw std::runtime_error(routes.why());
    refuse_collision(cgroup);

    const auto networks = announce_hook(pinned_);
    auto slots = keep_map(pinned_.folder / "slots", [] {
        return bpf::make_hash_map("roster_slots", sizeof(MapEntry), map_entries_max);
    });
    origins_ = keep_map(pinned_.folder / origins_pin, [] {
        return bpf::make_socket_map("roster_origins", sizeof(SocketOrigin));
    });
    tcp_targets_ = keep_map(pinned_.folder / "tcp",
                            [] { return bpf::make_recent_set("roster_tcp", used_max); });
    udp_addresses_ = keep_map(pinned_.folder / "udp",
                              [] { return bpf::make_hash_map("roster_udp", 1, used_max); });
    const ProgramOptions options{config_.range,
                                 pinned_.network,
                                 slots.get(),
                                 networks.get(),
                                 origins_.get(),
                                 tcp_targets_.get(),
                                 udp_addresses_.get()};
    for (const auto& call : hooked_calls) {
        const auto old = bpf::open_pin(pinned_.folder / call.pin);
        const auto program = load_hook_program(call, options);
        // A second program would take the first one's target for a real address, and forget its origin.
        if (bpf::read_link(old).cgroup == cgroup_id(cgroup)) {
            bpf::replace_program(old, program);
            continue;
        }
        bpf::pin(bpf::attach(program, cgroup, call.type), pinned_.folder / call.pin);
        bpf::detach(old);
    }
    map_.emplace(std::move(slots), config_.range);
    warning_until_ = {};
}

void Hook::refuse_collision(const bpf::Handle& cgroup) const {
    const auto& call = hooked_calls.front();
    auto unknown = bpf::find_attached(cgroup, call.type, call.program);
    for (const auto& other : list_hooks()) {
        std::erase(unknown, bpf::read_link(bpf::open_pin(other.folder / call.pin)).program);
        const bool has_same_programs =
            other.network == pinned_.network && (is_at_or_below(other.cgroup, config_.cgroup) ||
                                                 is_at_or_below(config_.cgroup, other.cgroup));
        if (other.folder != pinned_.folder && has_same_programs &&
            other.range.overlaps(config_.range))
            throw std::runtime_error("the agent of " + other.data_dir + " already redirects " +
                                     net::format(other.range) +
                                     " for the same programs; change connections.range or "
                                     "connections.cgroup, or if it is gone, run 'rm -r " +
                                     other.folder.string() + "'");
    }
    if (!unknown.empty())
        throw std::runtime_error("an agent with another /sys/fs/bpf already redirects the control "
                                 "group " +
                                 config_.cgroup + "; give each agent its own connections.cgroup");
}

coord::Fallible Hook::check_routes() const {
    std::ifstream routes("/proc/self/net/route");
    const auto found = find_overlap(config_.range, routes, net::list_own_addresses());
    if (!found) return {};
    return coord::failure("the range " + net::format(config_.range) + " overlaps " + *found +
                          "; set connections.range to one that this network does not use");
}

// Programs in a network namespace with an agent are that agent's. Those of a container are not.
coord::Fallible Hook::check_rivals() const {
    const auto cgroup = pinned_.link().cgroup;
    for (const auto& other : list_hooks())
        if (other.folder != pinned_.folder && other.range.overlaps(config_.range) &&
            other.link().cgroup == cgroup)
            return coord::failure(
                "the agent of " + other.data_dir +
                " has the same control group and range, so containers may get its services; "
                "change connections.cgroup, or if it is gone, run 'rm -r " +
                other.folder.string() + "'");
    return {};
}

}  // namespace agent::connections
