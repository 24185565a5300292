#include "coord/server/stored_state.hpp"

#include "coord/base/file.hpp"
#include "coord/proto/jute.hpp"
#include "coord/proto/zxid_jump.hpp"
#include "coord/raft/directory_lock.hpp"
#include "coord/raft/stopped_member.hpp"
#include "coord/server/format_file.hpp"
#include "coord/tree/entry_content.hpp"
#include "coord/tree/format_version.hpp"
#include "coord/tree/origin.hpp"
#include "coord/tree/snapshot_reader.hpp"
#include "coord/tree/state_machine.hpp"

#include <algorithm>
#include <fstream>
#include <random>
#include <stdexcept>
#include <utility>

namespace coord {
namespace {

namespace fs = std::filesystem;

constexpr std::int64_t restores_max = 8000;  // Beyond that, JSON cannot represent the zxids.

std::vector<ListedServer> listed(const std::vector<Member>& members) {
    std::vector<ListedServer> servers;
    for (const auto& member : members) {
        auto& server = servers.emplace_back();
        server.member = number(member.id);
        server.address = member.address;
        server.role = member.role == MemberRole::voter   ? ListedServer::Role::voter
                      : member.role == MemberRole::spare ? ListedServer::Role::spare
                                                         : ListedServer::Role::standby;
    }
    return servers;
}

// Encodes the first entry after a restore or recovery. Its origin is not that of a member, so the
// members' sequences have no gap.
std::string reset_entry() {
    std::random_device random;
    std::string entry(origin_bytes, '\0');
    write_origin(entry, {0, (std::uint64_t{random()} << 32U) | random() | 1U, 1});
    Encoder out(entry);
    Command command;
    command.op = OpCode::reset_sessions;
    encode(out, command);
    return entry;
}

std::runtime_error newer_format(const std::string& name) {
    return std::runtime_error(name +
                              ": this snapshot has a newer format: use the version that wrote it");
}

StoredSnapshot read(SnapshotFileReader& file, const std::string& name) {
    const auto state = StateMachine::restore([&](std::string& chunk) { return file.next(chunk); });
    if (!state) throw newer_format(name);
    const auto& metadata = file.metadata();
    StoredSnapshot found;
    found.index = number(metadata.index);
    found.term = number(metadata.term);
    found.last_zxid = static_cast<std::int64_t>(state.value().last_zxid());
    found.servers =
        listed(decode_configuration(metadata.configuration).value_or(std::vector<Member>()));
    found.sessions = state.value().sessions().size();
    found.ephemerals = state.value().ephemeral_count();
    found.all = {state.value().znode_count(), state.value().data_bytes()};
    for (const auto& [path, extent] : state.value().extents()) {
        found.below[path] = {extent.znodes, extent.bytes};
    }
    return found;
}

// Returns how often the data was restored or recovered; 0 if there is none, or it is damaged.
std::int64_t count_restores(const fs::path& data_dir) try {
    StoppedMember member(data_dir);
    std::int64_t count = 0;
    if (std::string chunk; member.snapshot() && member.snapshot()->next(chunk))
        count = static_cast<std::int64_t>(read_last_zxid(chunk).value()) / zxid_jump;
    for (const auto& entry : member.entries()) {
        if (entry.type != EntryType::command || entry.bytes->empty()) continue;
        const auto content = read_entry(entry.view(), FormatVersions());
        count += std::ranges::count(content.commands, OpCode::reset_sessions, &Command::op);
    }
    return count;
} catch (const std::exception&) {
    return 0;
}

}  // namespace

StoredSnapshot inspect_snapshot(const fs::path& file) {
    SnapshotFileReader reader(file);
    return read(reader, file.string());
}

std::int64_t verify_snapshot(const fs::path& file) {
    SnapshotFileReader reader(file);
    std::string chunk;
    reader.next(chunk);
    const auto zxid = read_last_zxid(chunk);
    if (!zxid) throw newer_format(file.string());
    while (reader.next(chunk)) continue;
    return static_cast<std::int64_t>(zxid.value());
}

void keep_snapshot(const fs::path& from, const fs::path& to) {
    File(from, File::Mode::update).sync();
    rename_durably(from, to);
}

StoredServer inspect_server(const fs::path& data_dir) {
    StoppedMember member(data_dir);
    StoredServer found;
    found.member = number(member.id());
    if (member.cluster()) found.cluster = number(member.cluster()->id);
    found.term = number(member.vote().term);
    found.last_index = number(member.last());
    found.last_term = number(member.last_term());
    found.servers = listed(member.members());
    if (member.snapshot()) found.snapshot = read(*member.snapshot(), data_dir.string());
    return found;
}

fs::path recover_server(const fs::path& data_dir) {
    return StoppedMember(data_dir).make_alone(reset_entry());
}

std::optional<fs::path> restore_server(const fs::path& file,
                                       const fs::path& data_dir,
                                       const std::string& address,
                                       Overwrite overwrite) {
    // This throws if the file is damaged or has another version, before anything is changed.
    const auto saved = inspect_snapshot(file);
    SnapshotFileReader reader(file);
    make_directory(data_dir);
    // Two restores at once would mix their files.
    const DirectoryLock lock(data_dir, data_dir / "restore.lock");
    if (overwrite == Overwrite::refuse && fs::exists(data_dir / "raft")) {
        throw std::runtime_error(data_dir.string() + " already contains a server's data");
    }
    // The zxids must also pass those of earlier restores that the snapshot lacks. Otherwise agents
    // would take this history for that one, and ids would be given out twice.
    // The file "restores" counts them too, in case the data is damaged, or a restore is interrupted.
    std::int64_t noted = 0;
    std::ifstream(data_dir / "restores") >> noted;
    const auto known = std::max<std::int64_t>(saved.last_zxid / zxid_jump, 0);
    const auto earlier = std::min(std::max(count_restores(data_dir), noted), restores_max);
    const auto restores = std::max(known, earlier) + 1;
    std::vector<std::string> resets(static_cast<std::size_t>(restores - known));
    std::ranges::generate(resets, reset_entry);
    replace_file(data_dir / "restores", std::to_string(restores - 1) + "\n");
    auto aside = set_aside(data_dir);
    restore_member(reader, data_dir, address, resets);
    // No older release has run on this data, so there is no way back to keep open.
    FormatFile(data_dir / "raft" / "format").close({.version = FormatVersions().newest});
    replace_file(data_dir / "restores", std::to_string(restores) + "\n");
    return aside;
}

}  // namespace coord
