#pragma once
// Inspects and recovers the data directory of a member that is not running.
//
// Fed by:  the operator's commands, through coord/server.
// Thread:  any, one at a time.
// Holds:   the directory stays locked for the lifetime of this object. Replaced files are kept next
//          to the new ones.
// Fails:   throws std::runtime_error with one line if the directory is in use, empty or damaged,
//          and std::system_error if the disk fails.

#include "coord/raft/data_directory.hpp"

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace coord {

class StoppedMember {
public:
    // `data_dir` contains raft/.
    explicit StoppedMember(const std::filesystem::path& data_dir);

    [[nodiscard]] MemberId id() { return directory_.metadata().id(); }
    [[nodiscard]] const std::optional<ClusterIdentity>& cluster() const {
        return directory_.cluster();
    }
    [[nodiscard]] const Vote& vote() { return directory_.metadata().vote(); }
    [[nodiscard]] Index last() { return directory_.log().last(); }
    [[nodiscard]] Term last_term();
    // According to its newest configuration, committed or not.
    [[nodiscard]] std::vector<Member> members();
    [[nodiscard]] std::optional<SnapshotFileReader>& snapshot() { return directory_.snapshot(); }
    // Those that the snapshot contains have no bytes.
    [[nodiscard]] const auto& entries() { return directory_.restored().entries; }

    // Turns the member into a cluster of one with a new cluster id, which refuses the former
    // members. All its entries count as committed, and `first` is appended. Returns the path of a
    // backup of the changed files. Call this again if a crash has interrupted it.
    std::filesystem::path make_alone(std::string first);

private:
    [[nodiscard]] Member self();

    const std::filesystem::path path_;
    DataDirectory directory_;
};

// Creates a cluster of one from a snapshot and `first`, the entries after it. Writes to
// data_dir/raft, which must not exist yet, and appears only when it is complete.
void restore_member(SnapshotFileReader& snapshot,
                    const std::filesystem::path& data_dir,
                    const std::string& address,
                    const std::vector<std::string>& first);
// Renames data_dir/raft if it exists. Returns the new path.
std::optional<std::filesystem::path> set_aside(const std::filesystem::path& data_dir);

}  // namespace coord
