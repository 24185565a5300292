#pragma once
// A version of a set: its files, their limits, and the bytes that its znode holds.
//
// Fed by:  `roster files push` and the HTTP API; znodes; the agent, for the root helper.
// Thread:  any; values and pure functions.
// Holds:   valid files have names that stay within their folder, and fit into one znode. Equal
//          files have equal bytes, and so the same digest.
// Fails:   an error message that names the file.

#include "agent/base/model/fields.hpp"
#include "agent/base/model/file_name.hpp"
#include "coord/base/fallible.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace agent::files {

inline constexpr std::size_t version_bytes_max = 700U << 10U;  // see size_of()
inline constexpr std::size_t files_max = 1000;                 // of a version

struct File {
    std::string content = {};
    bool is_executable = false;  // false: a file that a host has keeps its mode

    bool operator==(const File&) const = default;
};
// By name: "nginx.conf", "site/a.conf". A name that ends with a slash is an empty folder.
using Files = std::map<std::string, File>;

// Identifies a version. Number 0 stands for the files that a host had before its first version.
struct Label {
    std::uint32_t number = 0;
    std::string digest = {};  // tells apart equal numbers of different clusters

    bool operator==(const Label&) const = default;
};

constexpr auto fields_of(const Label*) {
    return std::tuple{
        Field{&Label::number, {.znode = "number"}},
        Field{&Label::digest, {.znode = "digest"}},
    };
}

// Fails if the files cannot be a version.
coord::Fallible check_files(const Files& files);

// Whether `name` is `entry`, or lies below it if that ends with a slash.
bool is_within(std::string_view name, std::string_view entry);
// Whether one of the files is within `entry`.
bool has_entry(const Files& files, const std::string& entry);
// Adds the `others` that `files` does not replace: the entry of a folder replaces all that is below
// it. In the result, only empty folders have an entry.
Files combine(Files files, Files others = {});
// The contents and the names, and 48 bytes for each file.
std::size_t size_of(const Files& files);

std::string encode(const Files& files);
Parsed<Files> decode_files(std::string_view bytes);
// The first half of the SHA-256, in hexadecimal.
std::string digest_of(std::string_view bytes);

// "version 7", or "the original files" for number 0.
std::string describe(const Label& label);

}  // namespace agent::files
