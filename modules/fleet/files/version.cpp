#include "modules/fleet/files/version.hpp"

#include "agent/base/model/field_json.hpp"
#include "coord/base/encoding.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <openssl/sha.h>

namespace agent::files {
namespace {

constexpr std::size_t bytes_per_file = 48;  // covers the JSON around a file in a request

std::string in_kib(std::size_t bytes) { return std::to_string((bytes + 1023) >> 10U) + " KiB"; }

std::string name_the_largest(const Files& files) {
    const auto largest =
        std::max_element(files.begin(), files.end(), [](const auto& a, const auto& b) {
            return a.second.content.size() < b.second.content.size();
        });
    return largest->first + " has " + in_kib(largest->second.content.size());
}

}  // namespace

coord::Fallible check_files(const Files& files) {
    if (files.empty()) return coord::failure("a version needs at least one file");
    if (files.size() > files_max)
        return coord::failure("a version may have at most " + std::to_string(files_max) + " files");
    for (const auto& [name, file] : files) {
        if (auto checked = check_file_name(name); checked.failed()) return checked;
        if (name.ends_with('/') && file != File())
            return coord::failure("the folder " + name + " has content");
        const auto below = files.lower_bound(name + "/");
        if (below != files.end() && below->first.starts_with(name + "/"))
            return coord::failure(name + " is both a file and a folder");
    }
    if (const auto size = size_of(files); size > version_bytes_max)
        return coord::failure("the files have " + in_kib(size) +
                              ", and a version may have at most " + in_kib(version_bytes_max) +
                              "; " + name_the_largest(files));
    return {};
}

bool is_within(std::string_view name, std::string_view entry) {
    return entry.ends_with('/') ? name.starts_with(entry) : name == entry;
}

bool has_entry(const Files& files, const std::string& entry) {
    const auto first = files.lower_bound(entry);
    return first != files.end() && is_within(first->first, entry);
}

Files combine(Files files, Files others) {
    for (const auto& [name, file] : files) {
        auto replaced = others.lower_bound(name);
        while (replaced != others.end() && is_within(replaced->first, name))
            replaced = others.erase(replaced);
    }
    files.merge(others);
    for (auto one = files.begin(); one != files.end();) {
        const auto next = std::next(one);
        if (next != files.end() && is_within(next->first, one->first)) files.erase(one);
        one = next;
    }
    return files;
}

std::size_t size_of(const Files& files) {
    std::size_t size = 0;
    for (const auto& [name, file] : files)
        size += bytes_per_file + name.size() + file.content.size();
    return size;
}

// For each file: "x" or "-", its size, a space, its name, a line feed, its content.
std::string encode(const Files& files) {
    std::string bytes;
    for (const auto& [name, file] : files) {
        bytes += file.is_executable ? 'x' : '-';
        bytes += std::to_string(file.content.size()) + ' ' + name + '\n' + file.content;
    }
    return bytes;
}

Parsed<Files> decode_files(std::string_view bytes) {
    constexpr auto* damaged = "the version is damaged";
    if (bytes.size() > version_bytes_max) return {{}, damaged};
    Files files;
    for (auto rest = bytes; !rest.empty() && files.size() <= files_max;) {
        const auto space = rest.find(' ');
        const auto end = rest.find('\n');
        if (space == 0 || space > end || end == std::string_view::npos) return {{}, damaged};
        std::size_t size = 0;
        std::from_chars(rest.data() + 1, rest.data() + space, size);
        if (size > rest.size() - end - 1) return {{}, damaged};
        files[std::string(rest.substr(space + 1, end - space - 1))] = {
            std::string(rest.substr(end + 1, size)), rest.front() == 'x'};
        rest.remove_prefix(end + 1 + size);
    }
    if (const auto valid = check_files(files); valid.failed()) return {{}, valid.why()};
    if (encode(files) != bytes) return {{}, damaged};
    return {std::move(files), {}};
}

std::string digest_of(std::string_view bytes) {
    std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
    SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest.data());
    return coord::to_hex({reinterpret_cast<const char*>(digest.data()), digest.size() / 2});
}

std::string describe(const Label& label) {
    return label.number == 0 ? "the original files" : "version " + std::to_string(label.number);
}

}  // namespace agent::files
