#include "coord/raft/cluster_identity.hpp"

#include "coord/base/file.hpp"
#include "coord/raft/crc32c.hpp"
#include "coord/raft/little_endian.hpp"

#include <algorithm>
#include <stdexcept>

namespace coord {

namespace {

// Magic, cluster id, length of the founders' configuration, the configuration, checksum.
constexpr std::string_view identity_magic = "RSTRCLU1";
constexpr std::size_t fixed_bytes = 24;
constexpr std::size_t identity_bytes_max = std::size_t{1} << 20U;

// From Steele, Lea, Flood: Fast splittable pseudorandom number generators. A bijection that mixes
// well.
std::uint64_t mixed(std::uint64_t value) {
    value = (value ^ (value >> 30U)) * 0xBF58476D1CE4E5B9U;
    value = (value ^ (value >> 27U)) * 0x94D049BB133111EBU;
    return value ^ (value >> 31U);
}

std::optional<ClusterIdentity> decode_cluster_identity(std::string_view bytes) {
    if (bytes.size() < fixed_bytes + sizeof(std::uint32_t) || !bytes.starts_with(identity_magic))
        return {};
    const auto content = bytes.substr(0, bytes.size() - sizeof(std::uint32_t));
    if (get_number<std::uint32_t>(bytes, content.size()) != crc32c(content)) return {};
    if (get_number<std::uint64_t>(bytes, 16) != content.size() - fixed_bytes) return {};
    ClusterIdentity identity{ClusterId{get_number<std::uint64_t>(bytes, 8)}, {}};
    if (content.size() == fixed_bytes) return identity;
    auto founders = decode_configuration(content.substr(fixed_bytes));
    if (!founders) return {};
    identity.founders = std::move(*founders);
    return identity;
}

}  // namespace

bool ClusterIdentity::is_founder(MemberId wanted) const {
    return std::any_of(founders.begin(), founders.end(), [wanted](const Member& member) {
        return member.id == wanted;
    });
}

// The member ids are random, so a mix of them is as good as random.
ClusterId derive_cluster_id(const std::vector<Member>& founders) {
    std::uint64_t value = 0x9E3779B97F4A7C15U;
    for (const auto& founder : founders) value = mixed(value ^ number(founder.id));
    return ClusterId{value == 0 ? 1 : value};
}

void write_cluster_identity(const std::filesystem::path& path, const ClusterIdentity& identity) {
    std::string configuration;
    if (!identity.founders.empty()) configuration = encode_configuration(identity.founders);
    std::string out(identity_magic);
    put_number(out, number(identity.id));
    put_number(out, std::uint64_t{configuration.size()});
    out += configuration;
    put_number(out, crc32c(out));
    replace_file(path, out);
}

std::optional<ClusterIdentity> read_cluster_identity(const std::filesystem::path& path) {
    if (!std::filesystem::exists(path)) return {};
    const auto identity =
        decode_cluster_identity(File(path, File::Mode::read).read(0, identity_bytes_max));
    if (identity) return identity;
    throw std::runtime_error(path.string() +
                             ": it does not say which cluster this is. Nothing was changed. "
                             "Restore the data directory from a backup, or move it away and let "
                             "this member join again with an empty one");
}

}  // namespace coord
