#pragma once
// Lists the files of a version's folder on a host, and compares the folder with that list.
//
// Fed by:  StagingFolder.
// Thread:  any that may wait for a disk.
// Holds:   follows no link, opens no device, and reads little more than a version may have: other
//          users may own parts of the folder.
// Fails:   throws std::system_error, which names the file.

#include "modules/fleet/files/version.hpp"

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace agent::files {

struct Manifest {
    Label label = {};
    std::map<std::string, std::string> into = {};     // as it was configured
    std::map<std::string, std::string> digests = {};  // by name; without folders

    bool operator==(const Manifest&) const = default;
};

constexpr auto fields_of(const Manifest*) {
    return std::tuple{
        Field{&Manifest::label, {.znode = "version"}},
        Field{&Manifest::into, {.znode = "into"}},
        Field{&Manifest::digests, {.znode = "digests"}},
    };
}

std::string encode(const Manifest& manifest);
// Returns nothing if the file is missing or damaged.
std::optional<Manifest> read_manifest(const std::filesystem::path& file);

struct Difference {
    std::string name;
    bool is_file = false;  // it is a regular file, so a person may have written it
};
// The names that are changed, missing or added. `place` is the folder of the whole version, or
// else the file or folder of one `entry` of `into`.
std::vector<Difference> compare(const Manifest& manifest,
                                const std::filesystem::path& place,
                                const std::string& entry = {});

}  // namespace agent::files
