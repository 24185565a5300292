#pragma once
// The root helper holds the engine's socket, and tells the agent what it may know of containers.
//
// Fed by:  ContainerServices, through ask_for_news().
// Thread:  the one that runs `io`.
// Holds:   the socket is the one in root's configuration file. Nothing in a request reaches the
//          engine.
// Fails:   ContainerNews::fault.

#include "agent/base/host/root_helper.hpp"
#include "coord/base/async.hpp"
#include "modules/containers/container.hpp"

#include <boost/asio/io_context.hpp>

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>

namespace agent::containers {

inline constexpr const char* root_duty_name = "containers";

host::RootDuty make_root_duty(boost::asio::io_context& io,
                              const std::filesystem::path& config,
                              std::function<std::int64_t()> clock_ms);

// Whether the agent reaches the engine through the root helper.
bool uses_helper(bool is_systemd_service, const std::string& socket);

// See EngineWatch::read_news(). `socket`: the one in the agent's configuration.
coord::Task<ContainerNews>
ask_for_news(boost::asio::io_context& io, std::string socket, std::int64_t token);

}  // namespace agent::containers
