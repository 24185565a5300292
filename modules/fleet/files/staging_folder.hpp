#pragma once
// Keeps the versions of one set on this host's disk, and switches all its files at once.
//
//   /etc/nginx/nginx.conf                   a copy of .roster-web/current/nginx.conf
//   /etc/nginx/.nginx.conf.before-roster/   holds what stood there before
//   /etc/nginx/.roster-web/current  ->  v7
//                          previous ->  v6  exists until the program has accepted `current`
//                          v7/, v7.json     a version, and its digests once it has passed the check
//                          v0/              links to what stood there before
//
// For a switch, the real paths become links into `current`, and then copies again. They cannot stay
// links: systemd takes those for aliases, others refuse them or judge the resolved path. Release
// 0.3.0 left the links; they go at the next switch.
//
// The staging folder stands beside the real paths: so the same users can read it, and the same
// sandboxes write it.
//
// Fed by:  install().
// Thread:  any, one at a time: every call waits for the disk.
// Holds:   the real paths show one version as a whole, after a crash at any moment too. Only the
//          rename of `current` changes what they show. Files keep their owner and mode. Nothing
//          that a person wrote is removed. No mode or owner is changed through a link.
// Fails:   an error message with the file and the cause.

#include "coord/base/fallible.hpp"
#include "modules/fleet/files/version.hpp"

#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace agent::files {

using Into = std::map<std::string, std::string>;  // real paths by name, as FilesConfig::into

// The version that the real paths show.
struct InstalledVersion {
    Label label = {};
    bool is_approved = true;              // the program has been reloaded since the last switch
    bool is_complete = true;              // `into` has not changed since the version was staged
    std::vector<std::string> edits = {};  // the first real paths that were changed by hand
    bool has_links = false;               // a switch was interrupted, or was made by release 0.3.0

    bool operator==(const InstalledVersion&) const = default;
};

constexpr auto fields_of(const InstalledVersion*) {
    return std::tuple{
        Field{&InstalledVersion::label, {.znode = "version"}},
        Field{&InstalledVersion::is_approved, {.znode = "approved"}},
        Field{&InstalledVersion::is_complete, {.znode = "complete"}},
        Field{&InstalledVersion::edits, {.znode = "edits"}},
        Field{&InstalledVersion::has_links, {.znode = "links"}},
    };
}

// "/etc/a was edited by hand", "/etc/a and /etc/b were …"; empty if there are none.
std::string describe_edits(const std::vector<std::string>& edits);

class StagingFolder {
public:
    using Path = std::filesystem::path;

    // `before_change` is called before each change on the disk. Tests end the work there.
    StagingFolder(
        const std::string& set, Into into, std::function<void()> before_change = [] {});

    [[nodiscard]] const Path& folder() const { return folder_; }
    [[nodiscard]] Parsed<InstalledVersion> look() const;

    // Writes the files that this host takes into a new folder, and returns that. Removes the
    // versions that are not in use.
    Parsed<Path> stage(const Label& label, const Files& files);
    // After the check: allows the staged folder to be activated, unless the check has changed it.
    coord::Fallible seal(const Path& staged, const Label& label, const Files& files);
    void drop(const Path& staged);
    // Returns a sealed folder with this version that is not current; empty if there is none.
    [[nodiscard]] Path find_sealed(const Label& label) const;

    // Switches to the folder. Returns a note about the edits that it has set aside.
    Parsed<std::string> activate(const Path& sealed);
    // Switches back to the last approved version.
    coord::Fallible restore();
    // Call it when the program has been reloaded, after activate() or restore().
    coord::Fallible approve();

private:
    [[nodiscard]] Path link_text(const std::string& name, const Path& target) const;
    [[nodiscard]] bool is_linked(const std::string& name, const Path& target) const;
    [[nodiscard]] std::vector<std::string> find_edits() const;
    void prune();
    void write_files(const Path& staged, const Files& files);
    void release_former_targets();
    std::string link_targets();
    Path set_aside(const std::string& name, const Path& target);
    Path make_room_aside(const std::string& name, const Path& target);
    void unlink_target(const std::string& name, const Path& target);
    void cover_former_files(const std::string& name, const Path& target);
    void exchange(const Path& one, const Path& other);
    void make_link(const Path& text, const Path& link);
    void switch_to(const Path& text);

    Into into_;
    Path folder_;
    std::function<void()> before_change_;
};

}  // namespace agent::files
