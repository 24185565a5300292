#pragma once
// Does what needs root for this host's agent: applies sinks with `as_root`, and has further duties.
//
// Fed by:  RootSink and others, over a unix socket.
// Thread:  one; files are read and written on the threads of `disk`.
// Holds:   only root and the agent's user may send requests. A request has names and data, such
//          as a sink and its instances. Files, templates and commands come from the
//          configuration, if only root can change it.
// Fails:   the client gets an error message, and the target keeps its last good state.

#include "agent/base/config/config.hpp"
#include "agent/base/model/service.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/local/stream_protocol.hpp>

#include <chrono>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <sys/types.h>

namespace agent::sinks {

// Gets the rest of a line that begins with the duty's name and a space. Returns the reply.
using RootDuty = std::function<coord::Task<std::string>(std::string request)>;

struct RootHelperOptions {
    std::filesystem::path config;
    ::uid_t user = 0;                   // the agent's
    std::chrono::seconds idle{60};      // it exits after this time without a request
    std::chrono::seconds patience{10};  // for a whole request
    std::map<std::string, RootDuty, std::less<>> duties = {};  // by name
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

// Reads the configuration, if only root and the user of this process can change its files.
Parsed<config::Config> read_trusted_config(const std::filesystem::path& config);

// Returns the sink from the configuration, or why it must not be applied as root.
Parsed<config::SinkConfig> find_root_sink(const std::filesystem::path& config,
                                          const std::string& name);

}  // namespace agent::sinks
