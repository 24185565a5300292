#pragma once
// A folder with the real paths of a set, and versions for it.

#include "coord/base/encoding.hpp"
#include "modules/fleet/files/install.hpp"
#include "tests/support/temporary_directory.hpp"

#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <string>

namespace agent::files {

using Shown = std::map<std::string, std::string>;  // contents by name

inline void write_text(const std::filesystem::path& file, const std::string& text) {
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << text;
}

inline std::string read_text(const std::filesystem::path& file) {
    std::ostringstream text;
    text << std::ifstream(file).rdbuf();
    return text.str();
}

// Each file has the text, and one has it as its name too.
inline Files files_with(const std::string& text) {
    return {{"main.conf", {text}}, {"site/a", {text}}, {"site/deep/" + text, {text}}};
}

inline Shown contents_of(const Files& files) {
    Shown shown;
    for (const auto& [name, file] : files) shown[name] = file.content;
    return shown;
}

inline Label label_of(std::uint32_t number, const Files& files) {
    return {number, digest_of(encode(files))};
}

inline InstallRequest staging(std::uint32_t number, const Files& files) {
    return {InstallVerb::stage, "web", label_of(number, files), coord::to_base64(encode(files))};
}

class RealPaths {
public:
    RealPaths() {
        for (const auto& [name, file] : files_with("old")) write_text(etc / name, file.content);
    }

    [[nodiscard]] Into into() const {
        return {{"main.conf", etc / "main.conf"}, {"site/", etc / "site"}};
    }
    // Returns the files as a program reads them.
    [[nodiscard]] Shown shown() const {
        Shown all;
        if (exists(etc / "main.conf")) all["main.conf"] = read_text(etc / "main.conf");
        if (!exists(etc / "site")) return all;
        for (const auto& entry : std::filesystem::recursive_directory_iterator(etc / "site")) {
            if (!entry.is_directory()) all[entry.path().lexically_relative(etc)] = read_text(entry);
        }
        return all;
    }
    [[nodiscard]] bool show(const std::string& text) const {
        return shown() == contents_of(files_with(text));
    }

    coord::TemporaryDirectory root;
    std::filesystem::path etc = root / "etc";
};

}  // namespace agent::files
