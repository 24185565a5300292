#pragma once
// [http] of roster.toml.

#include <cstddef>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace agent::config {

struct HttpConfig {
    std::vector<std::string> listen{"127.0.0.1:8500"};  // also "unix:/run/roster/http.sock"
    std::size_t connections_max = 20'000;
    std::size_t body_bytes_max = std::size_t{1} << 20U;  // kv values: 512 KiB
    // Requests and replies in memory, of all clients together.
    std::size_t clients_bytes_max = std::size_t{256} << 20U;
    std::map<std::string, std::string> response_headers;
    // Services in roster_service_instances. Default: 1,000 if this agent runs a server of the core,
    // otherwise none: the servers report for all.
    std::optional<std::size_t> service_metrics_max;
    // Further names in a request's Host header: "roster.example", "*.corp.example".
    std::vector<std::string> names;
    bool page = true;                     // serve the web page at /ui/
    std::vector<std::string> tls_listen;  // HTTPS: "10.0.0.1:8501"
    std::filesystem::path tls_certificate;
    std::filesystem::path tls_key;
};

}  // namespace agent::config
