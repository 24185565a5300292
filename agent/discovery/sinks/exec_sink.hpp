#pragma once
// Runs a program of the operator, with the instances as JSON on its standard input.
//
// Fed by:  Sinks.
// Thread:  agent; the JSON is written on a thread of `disk`.
// Holds:   the program runs once for each new set, and again if it fails. It also runs once after
//          the agent has started.
// Fails:   see host::run_command().

#include "agent/base/host/command.hpp"
#include "agent/discovery/sinks/sink.hpp"

#include <boost/asio/io_context.hpp>

#include <optional>

namespace agent::sinks {

class ExecSink : public Sink {
public:
    ExecSink(boost::asio::io_context& io,
             host::Programs& programs,
             coord::Executor& disk,
             const config::SinkConfig& config);

    coord::Task<Parsed<std::string>> render(DesiredSet set) override;
    coord::Task<Outcome> apply(DesiredSet set) override;

private:
    boost::asio::io_context& io_;
    host::Programs& programs_;
    coord::Executor& disk_;
    host::Command command_;
    std::optional<DesiredSet> told_;  // the last set that the program has accepted
};

}  // namespace agent::sinks
