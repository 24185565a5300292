#pragma once
// Reads the text of configuration files: roster.toml, then roster.d/*.toml beside it by name.
//
// Fed by:  load_config(), load_services_file().
// Read by: parse_config(), which merges them.
// Thread:  any.
// Fails:   a ConfigError for each file that cannot be read, and for more than 1,000 files or 16 MiB.

#include "agent/base/config/config_error.hpp"

#include <cstddef>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace agent::config {

inline constexpr std::size_t texts_bytes_max = std::size_t{16} << 20U;  // of all files together

struct ConfigText {
    std::string file;
    std::string text;
    bool is_variable =
        false;  // `file` names a variable of the environment, and `text` sets its key
};

// Returns the text in UTF-8, without a byte order mark. Also accepts UTF-16, which Windows editors
// and PowerShell write. Returns nothing if it is neither.
std::optional<std::string> to_utf8(std::string text);

Configured<ConfigText> read_text(const std::filesystem::path& file);
Configured<std::vector<ConfigText>> read_texts(const std::filesystem::path& file);
Configured<std::vector<ConfigText>> read_all_texts(const std::vector<std::filesystem::path>& files);

}  // namespace agent::config
