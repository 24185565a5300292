#pragma once
// Serves the duties for which this host's agent needs root, and lets the agent ask for them.
//
// Fed by:  sinks, files, jobs and repair, over a unix socket: one line, and a reply until the close.
// Thread:  the one that runs `io`.
// Holds:   only root and the agent's user may send requests. A request has names and data. A duty
//          takes its files and commands from read_trusted_config().
// Fails:   each duty replies with its own failures.

#include "agent/base/host/local_socket.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/local/stream_protocol.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <sys/types.h>

namespace agent::host {

inline constexpr const char* root_helper_socket = "/run/roster-host.sock";
inline constexpr const char* invalid_helper_reply =
    "the root helper sent no valid reply: see its log";
inline constexpr std::size_t root_helper_clients_max = 16;  // served at a time; more wait

// Gets the rest of a line that begins with the duty's name and a space. Returns the reply.
using RootDuty = std::function<coord::Task<std::string>(std::string request)>;

struct RootHelperOptions {
    ::uid_t user = 0;                   // the agent's
    std::chrono::seconds idle{60};      // it exits after this time without a request
    std::chrono::seconds patience{10};  // for a whole request
    std::map<std::string, RootDuty, std::less<>> duties = {};  // by name
    // This duty has as many places again, so that it never waits for slow requests of others.
    std::string urgent_duty = {};
    // Gets every other line, whole. The request of a sink is JSON alone, without the name of a duty.
    RootDuty default_duty = [](std::string) -> coord::Task<std::string> {
        co_return std::string();
    };
};

class RootHelper {
public:
    using Acceptor = boost::asio::local::stream_protocol::acceptor;

    RootHelper(boost::asio::io_context& io, Acceptor acceptor, RootHelperOptions options);

    void start();  // io.run() returns when it is idle

private:
    struct State;
    std::shared_ptr<State> state_;
};

// Returns the root helper's reply, or an error message that says what to do.
coord::Task<Parsed<std::string>>
ask_root_helper(boost::asio::io_context& io, LocalSocket helper, std::string line);

}  // namespace agent::host
