#pragma once
// File operations for durable data.
//
// Thread:  any, but one at a time per file. sync() may run beside writes.
// Holds:   a write is complete or the call fails. After sync() it survives a power cut.
// Fails:   every function throws a std::system_error that names the file.

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <sys/types.h>

namespace coord {

class File {
public:
    enum class Mode { read, update, create };  // create: the file must not exist yet

    File() = default;
    File(std::filesystem::path path, Mode mode);
    ~File();
    File(File&& other) noexcept;
    File& operator=(File&& other) noexcept;

    void write_at(std::uint64_t offset, std::string_view bytes);
    void zero(std::uint64_t from, std::uint64_t to);
    void sync();  // the data, and the size if it has grown
    // Starts writing this range to disk and waits for it. Only sync() makes it survive a power cut.
    void write_back(std::uint64_t from, std::uint64_t to);
    [[nodiscard]] std::string read(std::uint64_t offset, std::size_t count) const;
    [[nodiscard]] std::uint64_t size() const;
    [[nodiscard]] const std::filesystem::path& path() const { return path_; }
    void renamed(std::filesystem::path path) { path_ = std::move(path); }
    [[nodiscard]] int descriptor() const { return descriptor_; }
    [[nodiscard]] bool is_open() const { return descriptor_ >= 0; }

private:
    std::filesystem::path path_;
    int descriptor_ = -1;
};

// Creates it with mode 0700, and its parents.
void make_directory(const std::filesystem::path& path);
// Makes new, renamed and removed files in the directory durable.
void sync_directory(const std::filesystem::path& path);
// Renames a file within one directory and syncs the directory.
void rename_durably(const std::filesystem::path& from, const std::filesystem::path& to);

// Replaces or creates a file as a whole: after a failure or a power cut, its content is either the
// old or the new one. Ignores the umask, because other users must be able to read files that are
// meant for them. Replaces a symbolic link, not its target. Returns the new file, open for writing.
File replace_file(const std::filesystem::path& path, std::string_view content, mode_t mode = 0600);
// The same for content that is too large for memory: `write` writes it in pieces.
void replace_file_in_pieces(const std::filesystem::path& path,
                            const std::function<void(File&)>& write);
// The first half of it: writes and syncs a new file `path`.new, which waits for its rename.
File write_beside(const std::filesystem::path& path, std::string_view content, mode_t mode = 0600);

}  // namespace coord
