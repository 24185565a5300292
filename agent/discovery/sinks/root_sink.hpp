#pragma once
// A sink whose files and commands need more rights than the agent has: the root helper applies it.
//
// Fed by:  Sinks, for a sink with `as_root`.
// Thread:  agent.
// Fails:   like the sink that it stands for, and if the helper cannot be reached.

#include "agent/base/config/settings/sinks.hpp"
#include "agent/discovery/sinks/local_socket.hpp"
#include "agent/discovery/sinks/sink.hpp"

#include <boost/asio/io_context.hpp>

#include <memory>
#include <string>

namespace agent::sinks {

inline constexpr const char* root_helper_socket = "/run/roster-host.sock";
inline constexpr const char* invalid_helper_reply =
    "the root helper sent no valid reply: see its log";

// Returns the root helper's reply, or an error message that says what to do.
coord::Task<Parsed<std::string>>
ask_root_helper(boost::asio::io_context& io, LocalSocket helper, std::string line);

class RootSink : public Sink {
public:
    // `own` does the rendering, which needs no special rights.
    RootSink(boost::asio::io_context& io,
             const config::SinkConfig& config,
             std::unique_ptr<Sink> own,
             std::string socket = root_helper_socket);

    coord::Task<Parsed<std::string>> render(DesiredSet set) override;
    coord::Task<Outcome> apply(DesiredSet set) override;

private:
    boost::asio::io_context& io_;
    std::string name_;
    std::unique_ptr<Sink> own_;
    LocalSocket helper_;
};

// Returns `own`, or a RootSink for it.
std::unique_ptr<Sink> with_rights(boost::asio::io_context& io,
                                  const config::SinkConfig& config,
                                  std::unique_ptr<Sink> own);

// Runs only the sink's `reload`. Returns an error message; empty if it succeeded.
coord::Task<std::string> reload_as_root(boost::asio::io_context& io,
                                        const config::SinkConfig& config);

}  // namespace agent::sinks
