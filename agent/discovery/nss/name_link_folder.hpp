#pragma once
// The folder with the links that libnss-roster reads.
//
// Fed by:  NameLinks.
// Read by: libnss-roster, in every process of the host.
// Thread:  one at a time.
// Holds:   a reader finds the old link, the new one or none. Only one agent at a time writes to the
//          folder.
// Fails:   functions return an error message, or nothing. A link that cannot be replaced is
//          removed.

#include <filesystem>
#include <string>
#include <utility>
#include <vector>

namespace agent::nss {

class NameLinkFolder {
public:
    explicit NameLinkFolder(std::filesystem::path path) : path_(std::move(path)) {}
    ~NameLinkFolder() { close(); }
    NameLinkFolder(const NameLinkFolder&) = delete;
    NameLinkFolder& operator=(const NameLinkFolder&) = delete;

    // Locks the folder, and creates it if it is missing. The other functions call this if
    // necessary.
    std::string open();
    void close();

    std::string put(const std::string& name, const std::string& target);
    std::string remove(const std::string& name);
    // The names of all links; none if the folder cannot be read.
    [[nodiscard]] std::vector<std::string> list();

private:
    [[nodiscard]] std::string failed_to(const std::string& what) const;

    std::filesystem::path path_;
    int folder_ = -1;
};

}  // namespace agent::nss
