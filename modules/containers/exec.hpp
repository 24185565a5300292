#pragma once
// Runs the command of a check in a container.
//
// Fed by:  CommandCheck, directly or through the root helper.
// Thread:  the one that runs `io`.
// Holds:   exit code 0 passes, 1 warns, anything else is critical. No engine can kill such a
//          command, so one that has timed out is not started again before it has ended.
// Fails:   a critical status that says why.
// Source:  Docker's Engine API: ContainerExec, ExecStart, ExecInspect, and the frames of
//          ContainerAttach.

#include "agent/base/model/check.hpp"
#include "agent/discovery/checks/probe.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::containers {

using Command = std::pair<std::string, std::vector<std::string>>;  // the container, and arguments

inline Command command_of(const CheckDefinition& check) {
    return {check.docker_container_id, check.args};
}

inline std::chrono::milliseconds command_timeout(const CheckDefinition& check) {
    return check.timeout.count() > 0 ? check.timeout : std::chrono::seconds(30);
}

// Returns the text in an engine's stream, whose end may be cut off.
std::string read_frames(std::string_view stream);

class Exec {
public:
    explicit Exec(boost::asio::io_context& io) : io_(io) {}

    coord::Task<checks::ProbeResult> run(std::string socket, CheckDefinition check);

private:
    coord::Task<checks::ProbeResult> start(std::string url, CheckDefinition check);

    boost::asio::io_context& io_;
    std::map<Command, std::string> overdue_;  // the URL of each run that has timed out
};

}  // namespace agent::containers
