#pragma once
// Replaces a file atomically, and keeps the last good one beside it until the new one is approved.
//
// Fed by:  Placing.
// Thread:  any, one at a time: every call waits for the disk.
// Holds:   a reader finds either the old or the new file, complete. Owner and mode stay the same.
//          `.NAME.last-good` exists exactly while the new file is not approved, even after a crash.
// Fails:   the file stays as it was.

#include "coord/base/fallible.hpp"

#include <filesystem>
#include <string>

namespace agent::sinks {

class PlacedFile {
public:
    explicit PlacedFile(const std::filesystem::path& path);

    [[nodiscard]] std::string read() const;  // empty if the file does not exist
    [[nodiscard]] bool is_approved() const;
    [[nodiscard]] bool is_first() const;  // not approved, and the last good one is empty
    [[nodiscard]] const std::filesystem::path& candidate() const { return candidate_; }

    coord::Fallible stage(const std::string& content);  // writes the candidate
    void drop();                                        // removes it
    coord::Fallible swap();                             // puts it in place
    coord::Fallible approve();
    coord::Fallible restore();            // the last good file
    coord::Fallible withdraw_approval();  // of the file in place, which stays the last good one

private:
    std::filesystem::path path_;
    std::filesystem::path candidate_;
    std::filesystem::path last_good_;
};

}  // namespace agent::sinks
