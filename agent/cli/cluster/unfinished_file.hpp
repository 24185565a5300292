#pragma once
// A temporary file of a command, which gets its real name only when it is complete.
//
// Fed by:  snapshot save, snapshot restore and authority save.
// Thread:  main's.
// Holds:   only its owner can read it, because it contains secrets. Of two commands with the same
//          path, only one writes. The file is not opened again for writing, because the folder's
//          owner could have replaced it with a link.
// Fails:   throws std::runtime_error that names the file.

#include <ext/stdio_filebuf.h>
#include <filesystem>
#include <ostream>

namespace agent::cli {

class UnfinishedFile {
public:
    explicit UnfinishedFile(std::filesystem::path path);
    // Removes the file, unless it was kept.
    ~UnfinishedFile();
    UnfinishedFile(const UnfinishedFile&) = delete;
    UnfinishedFile& operator=(const UnfinishedFile&) = delete;

    [[nodiscard]] const std::filesystem::path& path() const { return path_; }
    [[nodiscard]] std::ostream& out() { return out_; }
    // Syncs the file, and renames it within its folder.
    void keep_as(const std::filesystem::path& target);

private:
    const std::filesystem::path path_;
    __gnu_cxx::stdio_filebuf<char> file_;
    std::ostream out_{&file_};
    bool is_kept_ = false;  // The path may then belong to the next command.
};

}  // namespace agent::cli
