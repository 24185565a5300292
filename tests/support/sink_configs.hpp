#pragma once
// Configurations of sinks that follow "web" and do not wait for further changes.
//
// Thread:  any; values.

#include "agent/base/config/settings/sinks.hpp"
#include "agent/base/host/programs.hpp"
#include "agent/base/host/threads.hpp"
#include "agent/discovery/sinks/sinks.hpp"

#include <filesystem>
#include <string>
#include <utility>
#include <vector>

namespace support {

// The clock is always 7 ms after 1970.
inline agent::sinks::SinkOptions sink_options() {
    return {.clock_ms = [] { return std::int64_t{7}; }, .settling = std::chrono::milliseconds(0)};
}

inline agent::sinks::Sinks make_sinks(boost::asio::io_context& io,
                                      const std::vector<agent::config::SinkConfig>& configs,
                                      agent::sinks::SinkOptions options = sink_options()) {
    return {io,
            agent::host::linux_threads(),
            agent::host::linux_programs(),
            configs,
            std::move(options)};
}

inline agent::config::SinkConfig make_sink(std::string name,
                                           std::vector<std::string> services = {"web"}) {
    agent::config::SinkConfig sink;
    sink.name = std::move(name);
    sink.services = std::move(services);
    sink.wait_min = sink.wait_max = std::chrono::milliseconds(0);
    return sink;
}

inline agent::config::SinkConfig make_exec_sink(std::string name,
                                                std::vector<std::string> command) {
    auto sink = make_sink(std::move(name));
    sink.kind = "exec";
    sink.command = std::move(command);
    return sink;
}

inline agent::config::SinkConfig
make_template_sink(std::string name, std::filesystem::path source, std::filesystem::path into) {
    auto sink = make_sink(std::move(name));
    sink.source = std::move(source);
    sink.into = std::move(into);
    return sink;
}

}  // namespace support
