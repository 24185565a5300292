#pragma once
// The classes that do the work of each kind of sink.
//
// Fed by:  developers: a new kind is a source with its header, a row in sink_kinds.cpp, and one in
//          config::sink_kinds.
// Read by: Sinks, the root helper's duty.
// Thread:  any; constants.

#include "agent/base/config/settings/sinks.hpp"
#include "agent/base/host/programs.hpp"
#include "coord/base/executor.hpp"

#include <boost/asio/io_context.hpp>

#include <memory>
#include <string_view>

namespace agent::sinks {

class Sink;

using MakeSink = std::unique_ptr<Sink> (*)(boost::asio::io_context& io,
                                           host::Programs& programs,
                                           coord::Executor& disk,
                                           const config::SinkConfig& config);

struct SinkKindRow {
    std::string_view name;
    MakeSink make_for_agent;
    // Writes the files and runs the commands of a sink with `as_root`.
    MakeSink make_for_root_helper;
};

const SinkKindRow& find_row(std::string_view name);

}  // namespace agent::sinks
