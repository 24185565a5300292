#pragma once
// The pause of a command between two questions to the agent.
//
// Thread:  main's, which waits.

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>

namespace agent::cli {

// Unlike a sleep, a timer follows the clock of the simulator.
inline void pause_for(std::chrono::steady_clock::duration time) {
    boost::asio::io_context io;
    boost::asio::steady_timer(io, time).wait();
}

}  // namespace agent::cli
