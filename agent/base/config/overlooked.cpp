// Tested by: tests/system/configuration_test.py
#include "agent/base/config/overlooked.hpp"

#include <algorithm>
#include <array>
#include <fstream>
#include <string_view>

namespace agent::config {

bool seems_overlooked(const std::filesystem::path& file) {
    constexpr std::array other_endings{
        "~",    "#",    ".bak", ".backup", ".old",    ".orig",    ".save",  ".disabled",
        ".off", ".tmp", ".swp", ".md",     ".sample", ".example", "README", ".pem",
        ".crt", ".key", ".env", ".sh",     ".py",     ".mustache"};
    constexpr std::array package_managers{".dpkg-", ".rpm", ".ucf-"};
    const auto name = file.filename().string();
    const auto extension = file.extension().string();
    std::error_code gone;
    if (name.starts_with('.') || !std::filesystem::is_regular_file(file, gone) ||
        std::ranges::any_of(other_endings, [&](auto end) { return name.ends_with(end); }) ||
        std::ranges::any_of(package_managers, [&](auto own) { return extension.starts_with(own); }))
        return false;
    std::array<char, 2> begin{};
    std::ifstream(file).read(begin.data(), begin.size());
    return std::string_view(begin.data(), begin.size()) != "#!";
}

std::string find_overlooked_part(const std::filesystem::path& config) {
    std::error_code error;
    for (std::filesystem::directory_iterator entry(config.parent_path() / "roster.d", error), end;
         !error && entry != end;
         entry.increment(error)) {
        const auto& file = entry->path();
        if (file.extension() != ".toml" && seems_overlooked(file))
            return file.string() + ": " + unread_part;
    }
    return {};
}

}  // namespace agent::config
