#pragma once
// Reads the configuration, and keeps the last good one for a start with broken files.
//
// Fed by:  main; Daemon, at each reload.
// Read by: main, Daemon.
// Thread:  main's, which becomes the agent's.
// Fails:   read() fails like load_config(). If the copy cannot be written, the log says so.

#include "agent/base/config/agent_arguments.hpp"
#include "agent/base/config/config.hpp"
#include "coord/base/fault.hpp"

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::config {

class ConfigFiles {
public:
    // A copy is kept only for a service: in $STATE_DIRECTORY, which systemd sets.
    ConfigFiles(AgentArguments arguments, FindFaults find_faults);

    Configured<Config> read();
    // Saves the texts from which read() has returned the configuration.
    void keep() const;
    // Returns the configuration that was saved last; nothing if there is none, or it is no longer
    // valid.
    [[nodiscard]] std::optional<Config> last_good();
    // Returns the keys, such as "dns.listen", that have changed since the start and need a restart.
    [[nodiscard]] std::vector<std::string> awaiting_restart() const;

    [[nodiscard]] bool is_dev() const { return arguments_.dev; }
    [[nodiscard]] std::filesystem::path path() const {
        return arguments_.config.value_or(default_config);
    }

private:
    [[nodiscard]] Configured<Config> check(const std::vector<ConfigText>& texts) const;

    AgentArguments arguments_;
    FindFaults find_faults_;
    std::filesystem::path copy_;  // empty: none
    std::vector<ConfigText> texts_;
    std::optional<std::vector<ConfigText>> at_start_;
    std::unique_ptr<coord::Fault> overlooked_ =
        std::make_unique<coord::Fault>("agent", "file_not_read", coord::Severity::notice);
};

}  // namespace agent::config
