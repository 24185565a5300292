#pragma once
// Changes files of this host, and can put them all back.
//
// Fed by:  resolver_setup.
// Thread:  main's.
// Holds:   replaces a file in one step, unless it is a mount point, as Docker makes resolv.conf: then it is
//          written in place. Follows symbolic links, and keeps them.
// Fails:   throws std::runtime_error that says what to do. Earlier changes stay until undo().

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace agent::cli {

class HostChange {
public:
    // Each returns false if there is nothing to change.
    bool write(const std::filesystem::path& path, const std::string& text);
    bool link(const std::filesystem::path& path, const std::string& target);
    bool remove(const std::filesystem::path& path);

    // Whether this change has created the file.
    [[nodiscard]] bool is_new(const std::filesystem::path& path) const;

    // Puts back what was there before, the last change first.
    void undo();

private:
    struct Before {
        std::filesystem::path path;
        std::optional<std::string> text;
        std::optional<std::string> target;  // of a link
    };

    void remember(const std::filesystem::path& path);

    std::vector<Before> before_;
};

}  // namespace agent::cli
