#include "modules/fleet/files/manifest.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"

#include <cerrno>
#include <fcntl.h>
#include <fstream>
#include <sstream>
#include <sys/stat.h>
#include <unistd.h>

namespace agent::files {
namespace {

namespace fs = std::filesystem;

// Empty for a file that is too large or closed to us, or that has just become something else.
std::string read_digest(const fs::path& file) {
    const int descriptor = ::open(file.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (descriptor < 0 && (errno == EACCES || errno == ENOENT || errno == ELOOP)) return {};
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

std::vector<Difference>
compare(const Manifest& manifest, const fs::path& place, const std::string& entry) {
    std::vector<Difference> differences;
    auto missing = manifest.digests;
    std::erase_if(missing,
                  [&](const auto& one) { return !entry.empty() && !is_within(one.first, entry); });
    const auto meet = [&](const fs::path& path, std::string name) {
        const auto expected = missing.extract(name);
        const bool is_file = fs::is_regular_file(fs::symlink_status(path));
        if (!is_file || expected.empty() || expected.mapped() != read_digest(path))
            differences.push_back({std::move(name), is_file});
    };
    if (!entry.empty() && !(entry.ends_with('/') && fs::is_directory(fs::symlink_status(place)))) {
        meet(place, entry);
        return differences;
    }
    for (const auto& found : fs::recursive_directory_iterator(place)) {
        if (fs::is_directory(found.symlink_status())) continue;
        meet(found.path(), entry + found.path().lexically_relative(place).string());
        if (differences.size() > files_max) return differences;
    }
    for (const auto& [name, digest] : missing) differences.push_back({name});
    return differences;
}

}  // namespace agent::files
