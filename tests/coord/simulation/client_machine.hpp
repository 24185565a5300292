#pragma once
// A machine that runs the real client and a program that uses it, with simulated network and time.
//
// Fed by:  ClientNetwork and the clock; ServerHistory, which injects faults.
// Read by: LockUser and SemaphoreUser, its programs.
// Holds:   a stalled machine runs nothing. There is one client at a time.

#include "coord/client/client.hpp"
#include "tests/coord/simulation/client_network.hpp"

#include <boost/asio/io_context.hpp>

#include <cstddef>
#include <set>
#include <string>

namespace coord {

// An exception that escapes a coroutine ends the process without a message, so print one before
// throwing.
void insist(bool holds, const char* what);

// The machines whose programs run now, because they own a lock or the like.
struct Owners {
    const char* violation;  // the message if there are too many
    std::size_t count_max = 1;
    std::set<const void*> running = {};
};

class ClientMachine {
public:
    ClientMachine(SimulatedWorld& world, SimulatedCluster& cluster, ClientNetwork& network);
    virtual ~ClientMachine();
    ClientMachine(const ClientMachine&) = delete;
    ClientMachine& operator=(const ClientMachine&) = delete;

    void start();
    void drop();     // breaks the connection
    void silence();  // keeps the connection open, but nothing arrives any more
    void stall(SimulatedTime time);
    void stop_reading(SimulatedTime time);  // has an effect only on followers
    [[nodiscard]] virtual bool is_over() const = 0;

protected:
    [[nodiscard]] SimulatedWorld& world() { return world_; }
    [[nodiscard]] boost::asio::io_context& io() { return io_; }
    [[nodiscard]] ClientOptions client_options();
    void begin(Owners& owners);
    void end(Owners& owners);

private:
    int dial();
    void keep_turning();
    void turn();
    void deliver();
    void pass_on();
    void hang_up();

    SimulatedWorld& world_;
    SimulatedCluster& cluster_;
    ClientNetwork& network_;
    boost::asio::io_context io_;
    ClientLinkPtr link_;
    int wire_ = -1;         // the other end of the client's socket
    std::string sent_;      // an incomplete frame from the client
    std::string arriving_;  // for the client, while its socket is full
    SimulatedTime stalled_until_{};
    std::set<Owners*> owned_;
    bool is_turning_ = false;
};

}  // namespace coord
