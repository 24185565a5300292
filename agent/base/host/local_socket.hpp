#pragma once
// Sends one line to a program on this host, and reads the reply until the program closes the
// connection.
//
// Fed by:  HaproxySink, ask_root_helper().
// Thread:  agent.
// Fails:   an error message: connection refused, no reply in time, or a reply above 64 MiB.

#include "agent/base/model/service.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <string>

namespace agent::host {

struct LocalSocket {
    std::string path;
    std::chrono::milliseconds patience;  // for the whole reply
};

coord::Task<Parsed<std::string>>
exchange_line(boost::asio::io_context& io, LocalSocket to, std::string line);

}  // namespace agent::host
