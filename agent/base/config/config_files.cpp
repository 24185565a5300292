#include "agent/base/config/config_files.hpp"

#include "agent/base/config/changed_keys.hpp"
#include "agent/base/config/environment.hpp"
#include "agent/base/config/module_sections.hpp"
#include "agent/base/config/overlooked.hpp"
#include "coord/base/file.hpp"
#include "coord/base/log.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <stdexcept>
#include <string_view>
#include <utility>

namespace agent::config {
namespace {

namespace json = boost::json;

// The core's tables and keys that Agent::reload() applies.
constexpr std::array reloaded{"access_control",
                              "alerts",
                              "authority",
                              "check",
                              "grant",
                              "http.allow",
                              "http.allow_register",
                              "log",
                              "rate_limits",
                              "service",
                              "sink"};

// The copy: a list of pairs, the path and the text of each file. Each start has its own variables.
std::string encode(const std::vector<ConfigText>& texts) {
    json::array files;
    for (const auto& one : texts)
        if (!one.is_variable) files.push_back(json::array{one.file, one.text});
    return json::serialize(files);
}

std::vector<ConfigText> decode(std::string_view copy) {
    boost::system::error_code malformed;
    const auto files = json::parse(copy, malformed);
    std::vector<ConfigText> texts;
    if (malformed || !files.is_array()) return texts;
    for (const auto& file : files.get_array()) {
        const auto* pair = file.if_array();
        if (pair == nullptr || pair->size() != 2) return {};
        const auto* path = (*pair)[0].if_string();
        const auto* text = (*pair)[1].if_string();
        if (path == nullptr || text == nullptr) return {};
        texts.push_back({std::string(*path), std::string(*text)});
    }
    return texts;
}

// Returns the path of the copy in the first directory. Colons separate the directories.
std::filesystem::path copy_in(const char* state_directories) {
    const std::string_view all = state_directories == nullptr ? "" : state_directories;
    const std::filesystem::path first(all.substr(0, all.find(':')));
    return first.empty() ? first : first / "last-good-configuration";
}

std::string text_in(const std::filesystem::path& copy) {
    auto read = read_text(copy);
    return std::holds_alternative<ConfigText>(read) ? std::get<ConfigText>(std::move(read)).text
                                                    : std::string();
}

}  // namespace

ConfigFiles::ConfigFiles(AgentArguments arguments, FindFaults find_faults)
    : arguments_(std::move(arguments)),
      find_faults_(std::move(find_faults)),
      copy_(copy_in(std::getenv("STATE_DIRECTORY"))) {}

Configured<Config> ConfigFiles::check(const std::vector<ConfigText>& texts) const {
    auto configured = configure(arguments_, texts);
    if (const auto* config = std::get_if<Config>(&configured)) {
        std::vector<ConfigError> errors;
        const auto file = name_origin(texts);
        for (auto& fault : find_faults_(*config)) errors.push_back({file, 0, std::move(fault)});
        if (!errors.empty()) return errors;
    }
    return configured;
}

Configured<Config> ConfigFiles::read() {
    auto texts = read_texts(arguments_);
    if (auto* errors = std::get_if<std::vector<ConfigError>>(&texts)) return std::move(*errors);
    overlooked_->clear();
    if (const auto why = find_overlooked_part(path());
        !why.empty() && (arguments_.config || !is_dev()))
        overlooked_->raise(why);
    auto configured = check(std::get<std::vector<ConfigText>>(texts));
    if (std::holds_alternative<Config>(configured)) {
        texts_ = std::get<std::vector<ConfigText>>(std::move(texts));
        if (!at_start_) at_start_ = texts_;
    }
    return configured;
}

void ConfigFiles::keep() const {
    const auto copy = encode(texts_);
    const bool has_files = !texts_.empty() && !texts_.front().is_variable;
    if (copy_.empty() || !has_files || text_in(copy_) == copy) return;
    try {
        coord::replace_file(copy_, copy);
    } catch (const std::runtime_error& unwritable) {
        coord::logger("agent").error("cannot save a copy of the configuration why=\"{}\"",
                                     unwritable.what());
    }
}

std::optional<Config> ConfigFiles::last_good() {
    const auto files = copy_.empty() ? std::vector<ConfigText>() : decode(text_in(copy_));
    if (files.empty()) return std::nullopt;
    auto all = add_variables(files, own_variables());
    auto* texts = std::get_if<std::vector<ConfigText>>(&all);
    if (texts == nullptr) return std::nullopt;
    auto configured = check(*texts);
    const auto* config = std::get_if<Config>(&configured);
    if (config == nullptr) return std::nullopt;
    at_start_ = std::move(*texts);
    return *config;
}

std::vector<std::string> ConfigFiles::awaiting_restart() const {
    auto keys = changed_keys(at_start_.value(), texts_);
    std::erase_if(keys, [](std::string_view key) {
        const auto table = key.substr(0, key.find('.'));
        const auto is_of_module = [&](const auto& one) {
            return one.is_reloaded && one.key == table;
        };
        return std::ranges::any_of(reloaded,
                                   [&](auto one) { return one == table || one == key; }) ||
               std::ranges::any_of(module_sections().present, is_of_module);
    });
    return keys;
}

}  // namespace agent::config
