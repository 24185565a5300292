#include "agent/cli/fleet/local_files.hpp"

#include "coord/base/file.hpp"

#include <stdexcept>

namespace agent::cli {
namespace {

class LocalReader {
public:
    // `name` is empty for the folder that is the whole set.
    void add(const std::filesystem::path& path, const std::string& name) {
        const auto found = std::filesystem::symlink_status(path);
        if (const auto fault = files::find_name_fault(name); !name.empty() && !fault.empty())
            throw std::runtime_error(fault + ": push from the folder with the files, or use -C");
        if (files_.size() > 2 * files::files_max)
            throw std::runtime_error("a version may have at most 1000 files");
        if (std::filesystem::is_directory(found)) return add_folder(path, name);
        if (!std::filesystem::exists(found))
            throw std::runtime_error(path.string() + " does not exist");
        if (!std::filesystem::is_regular_file(found))
            throw std::runtime_error(
                path.string() + " is " +
                (std::filesystem::is_symlink(found) ? "a link" : "a device, pipe or socket") +
                ": a version holds only regular files and folders");
        const coord::File file(path, coord::File::Mode::read);
        bytes_ += file.size();
        if (bytes_ > files::version_bytes_max)
            throw std::runtime_error("with " + path.string() + " (" +
                                     std::to_string(file.size() >> 10U) +
                                     " KiB), the files exceed 700 KiB, the limit of a version");
        const auto may_run = found.permissions() & std::filesystem::perms::owner_exec;
        const files::File read{file.read(0, file.size()), may_run != std::filesystem::perms::none};
        if (files_.try_emplace(name, read).first->second != read)
            throw std::runtime_error("two files have the name " + name);
    }

    [[nodiscard]] files::Files take() { return std::move(files_); }

private:
    void add_folder(const std::filesystem::path& path, const std::string& name) {
        const auto above = name.empty() ? name : name + "/";
        if (!above.empty()) files_[above] = {};
        for (const auto& entry : std::filesystem::directory_iterator(path)) {
            const auto own = entry.path().filename().string();
            if (own != ".git") add(entry.path(), above + own);
        }
    }

    files::Files files_;
    std::uint64_t bytes_ = 0;
};

}  // namespace

Parsed<files::Files> read_local_files(const std::filesystem::path& base,
                                      const std::vector<std::string>& paths) {
    LocalReader reader;
    try {
        for (const auto& written : paths) {
            if (written.empty()) return {{}, "a path is empty"};
            auto path = std::filesystem::path(written).lexically_normal();
            if (!path.has_filename()) path = path.parent_path();
            const auto name = (path.is_absolute() ? path.filename() : path).string();
            reader.add(base / path, name == "." ? "" : name);
        }
    } catch (const std::filesystem::filesystem_error& failed) {
        return {{}, "cannot read " + failed.path1().string() + ": " + failed.code().message()};
    } catch (const std::runtime_error& refused) {
        return {{}, refused.what()};
    }
    return {reader.take(), {}};
}

}  // namespace agent::cli
