#pragma once
// Gives a command its own ZooKeeper session. Its locks and entries end with the command.
//
// Fed by:  the agent, which says where the core is; the Client.
// Read by: commands of modules, such as lock and bridge remove.
// Thread:  main's.
// Fails:   ApiFailure with exit_no_core, or exit_unreachable without an agent.

#include "agent/cli/api_client.hpp"
#include "coord/client/client.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <variant>

namespace agent::cli {

// If the command is killed, its locks are free after this time. Connection losses shorter than a third of it
// do no harm.
inline constexpr std::chrono::seconds command_session_timeout{15};

using Wait = std::optional<std::chrono::milliseconds>;  // as given by --wait; nullopt: forever

struct OfferedCore {
    coord::ClientOptions client;
    std::string node;  // the agent's; empty before 0.4.0
};

// Asks the agent for the core's address. A short `wait` also shortens this request's timeout.
std::variant<OfferedCore, ApiFailure> ask_for_core(const ApiClient& api, Wait wait);

// Starts the client. Returns a failure if it has no session after a few seconds.
coord::Task<std::optional<ApiFailure>>
open_session(coord::Client& client, std::string core, Wait wait);

struct SessionCommand {
    std::string name;  // "barrier", for messages
    std::string http_addr;
    Wait wait = {};
    // Returns the message for a timeout: "no entry came into jobs".
    std::function<std::string()> late;
};

// Runs `work` with a connected client. Returns its exit code, exit_late after a timeout, or 128 + N after
// signal N.
int run_in_session(const Console& console,
                   const SessionCommand& command,
                   std::function<coord::Task<int>(coord::Client&)> work);

}  // namespace agent::cli
