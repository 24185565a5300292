#pragma once
// The outside of an agent. Its parts reach the clocks, the kernel and other programs only
// through these interfaces, so a test can build a whole agent with others.
//
// Fed by:  main, with those of Linux.
// Read by: the function that builds an agent, which gives each part only those that it uses.
// Thread:  agent, unless an interface says otherwise.
// Holds:   all of them outlive the agent. Timers, the steady clock and the data directory are not
//          among them. Probe and Sink are the interfaces of checks and of balancers.

#include "agent/base/host/clocks.hpp"
#include "agent/base/host/disks.hpp"
#include "agent/base/host/hook_table.hpp"
#include "agent/base/host/network.hpp"
#include "agent/base/host/prober.hpp"
#include "agent/base/host/programs.hpp"
#include "agent/base/host/systemd.hpp"
#include "agent/base/host/threads.hpp"

#include <boost/asio/io_context.hpp>

namespace agent::host {

struct Environment {
    boost::asio::io_context& io;  // of the agent's thread
    const Clocks& clocks;
    Threads& threads;
    const Network& network;
    Prober& prober;
    Disks& disks;
    Programs& programs;
    Systemd& systemd;
    HookTable& hook_table;
};

}  // namespace agent::host
