#pragma once
// [checks] of roster.toml.

namespace agent::config {

struct ChecksConfig {
    bool enable_script_checks = false;       // registered over HTTP
    bool enable_local_script_checks = true;  // declared in files
    bool share_outputs = false;              // publish whole outputs, not only the first line
    bool watch_listeners = true;             // an instance that stops listening leaves the answers
};

}  // namespace agent::config
