#include "agent/base/host/trusted_config.hpp"

#include "agent/base/config/file.hpp"
#include "agent/base/host/writers.hpp"

#include <utility>
#include <variant>
#include <vector>

namespace agent::host {

Parsed<config::Config> read_trusted_config(const std::filesystem::path& config) {
    const auto texts = config::read_texts(config);
    if (const auto* errors = std::get_if<std::vector<config::ConfigError>>(&texts))
        return {{}, config::format(errors->front())};
    const auto& files = std::get<std::vector<config::ConfigText>>(texts);
    for (const auto& text : files) {
        if (const auto checked = check_writers(text.file); checked.failed())
            return {{}, checked.why()};
    }
    auto parsed = config::parse_config(files);
    if (const auto* errors = std::get_if<std::vector<config::ConfigError>>(&parsed))
        return {{}, config::format(errors->front())};
    return {std::move(std::get<config::Config>(parsed)), {}};
}

std::vector<config::ServicesFile> read_trusted_services(const config::Config& config,
                                                        std::string& doubt) {
    std::vector<config::ServicesFile> files{{config.services, config.node_checks, config.repairs}};
    std::error_code missing;
    for (const auto& entry : std::filesystem::directory_iterator(config.services_dir, missing)) {
        if (!config::is_services_file(entry.path())) continue;
        if (const auto checked = check_writers(entry.path()); checked.failed()) {
            if (doubt.empty()) doubt = checked.why();
            continue;
        }
        auto read = config::load_services_file(entry.path());
        if (auto* declared = std::get_if<config::ServicesFile>(&read))
            files.push_back(std::move(*declared));
    }
    return files;
}

}  // namespace agent::host
