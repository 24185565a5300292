#include "agent/files/manifest.hpp"

#include "agent/model/field_json.hpp"
#include "agent/model/field_reader.hpp"

#include <cerrno>
#include <fcntl.h>
#include <fstream>
#include <sstream>
#include <sys/stat.h>
#include <unistd.h>

namespace agent::files {
namespace {

namespace fs = std::filesystem;

// Empty for a file that is too large, or that has just become something else.
std::string read_digest(const fs::path& file) {
    const int descriptor = ::open(file.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (descriptor < 0)
        throw std::system_error(errno, std::generic_category(), "cannot read " + file.string());
    struct ::stat found {};
    const bool fits = ::fstat(descriptor, &found) == 0 && S_ISREG(found.st_mode) &&
                      std::cmp_less_equal(found.st_size, version_bytes_max);
    std::string content(fits ? static_cast<std::size_t>(found.st_size) : 0, '\0');
    const bool is_read =
        fits && ::read(descriptor, content.data(), content.size()) == found.st_size;
    ::close(descriptor);
    return is_read ? digest_of(content) : std::string();
}

}  // namespace

std::string encode(const Manifest& manifest) {
    return boost::json::serialize(fields_json(manifest, &Keys::znode));
}

std::optional<Manifest> read_manifest(const fs::path& file) {
    const std::ifstream in(file, std::ios::binary);
    std::ostringstream text;
    text << in.rdbuf();
    return decode_fields<Manifest>(text.str()).value;
}

std::vector<Difference> compare(const Manifest& manifest, const fs::path& folder) {
    std::vector<Difference> differences;
    auto missing = manifest.digests;
    for (const auto& entry : fs::recursive_directory_iterator(folder)) {
        const auto type = entry.symlink_status().type();
        if (type == fs::file_type::directory) continue;
        auto name = entry.path().lexically_relative(folder).string();
        const auto expected = missing.extract(name);
        const bool is_file = type == fs::file_type::regular;
        if (!is_file || expected.empty() || expected.mapped() != read_digest(entry.path()))
            differences.push_back({std::move(name), is_file});
        if (differences.size() > files_max) return differences;
    }
    for (const auto& [name, digest] : missing) differences.push_back({name});
    return differences;
}

}  // namespace agent::files
