#pragma once
// A sink whose files and commands need more rights than the agent has: the root helper applies it.
//
// Fed by:  Sinks, for a sink with `as_root`.
// Thread:  agent.
// Fails:   like the sink that it stands for, and if the helper cannot be reached.

#include "agent/base/config/settings/sinks.hpp"
#include "agent/base/host/root_helper.hpp"
#include "agent/discovery/sinks/sink.hpp"

#include <boost/asio/io_context.hpp>

#include <memory>
#include <string>

namespace agent::sinks {

class RootSink : public Sink {
public:
    // `own` does the rendering, which needs no special rights.
    RootSink(boost::asio::io_context& io,
             const config::SinkConfig& config,
             std::unique_ptr<Sink> own,
             std::string socket = host::root_helper_socket);

    coord::Task<Parsed<std::string>> render(DesiredSet set) override;
    coord::Task<Outcome> apply(DesiredSet set) override;

private:
    boost::asio::io_context& io_;
    std::string name_;
    std::unique_ptr<Sink> own_;
    host::LocalSocket helper_;
};

// Returns `own`, or a RootSink for it.
std::unique_ptr<Sink> with_rights(boost::asio::io_context& io,
                                  const config::SinkConfig& config,
                                  std::unique_ptr<Sink> own);

// Runs only the sink's `reload`.
coord::Task<coord::Fallible> reload_as_root(boost::asio::io_context& io,
                                            const config::SinkConfig& config);

}  // namespace agent::sinks
