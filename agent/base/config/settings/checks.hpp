#pragma once
// [checks] of roster.toml.

#include <chrono>
#include <string>

namespace agent::config {

struct ChecksConfig {
    bool enable_script_checks = false;       // registered over HTTP
    bool enable_local_script_checks = true;  // declared in files
    bool share_outputs = false;              // publish whole outputs, not only the first line
    bool external = false;                   // it runs checks of machines without an agent
    bool external_loopback = false;          // these may reach its loopback, whoever registers them
    bool watch_listeners = true;             // an instance that stops listening leaves the answers
    std::chrono::milliseconds keep_flapping_out{0};  // for so long at most; 0: not at all

    std::string ca_file = {};  // empty: the system's authorities
    std::string cert_file = {};
    std::string key_file = {};
    bool certificate_for_all = false;  // otherwise only for checks in this host's files
};

}  // namespace agent::config
