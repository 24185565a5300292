#pragma once
// Restarts a unit of systemd for repair: the agent's request, and the root helper's duty.
//
// Fed by:  Repairer; the root helper, with what an agent has sent.
// Thread:  the one that runs `io`.
// Holds:   the agent only names the unit. The helper restarts it if it is active or has failed, and if
//          files that only root can change allow that: the configuration, a file of services.d, or
//          the unit's own files.
// Fails:   an error message.

#include "coord/base/async.hpp"
#include "coord/base/fallible.hpp"

#include <boost/asio/io_context.hpp>

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace agent::repair {

inline constexpr std::string_view restart_duty = "restart";

// Completes when systemd has the job.
coord::Task<coord::Fallible> ask_for_restart(boost::asio::io_context& io, std::string unit);

// In the root helper. Returns the reply.
coord::Task<std::string>
restart_as_root(boost::asio::io_context& io, std::filesystem::path config, std::string request);

// Whether it names one service unit, and no pattern, path or option.
bool is_unit_name(std::string_view text);

// Fails if the unit must not be restarted. `unit_files`: its file and drop-ins.
coord::Fallible check_restart(const std::filesystem::path& config,
                              const std::string& unit,
                              const std::vector<std::string>& unit_files,
                              const std::vector<std::string>& aliases = {});

}  // namespace agent::repair
