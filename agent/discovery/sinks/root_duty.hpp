#pragma once
// The root helper's duty for sinks: applies those with `as_root`, or runs their `reload`.
//
// Fed by:  host::RootHelper, with what a RootSink has sent.
// Thread:  the one that runs `io`; files are read and written on threads of its own.
// Holds:   a request names a sink and has its instances. Files, templates and commands come from
//          the configuration, if only root can change it.
// Fails:   the reply has the reason, and the target keeps its last good state.

#include "agent/base/host/root_helper.hpp"

#include <boost/asio/io_context.hpp>

#include <filesystem>

namespace agent::sinks {

host::RootDuty make_root_duty(boost::asio::io_context& io, std::filesystem::path config);

}  // namespace agent::sinks
