#pragma once
// The sockets of the programs and clients that the driver plays.
//
// A connection reports "data", and at its end "closed" with the name of an error, or an empty one.

#include "tests/simulation/simulator/reports.hpp"
#include "tests/simulation/simulator/sockets.hpp"

#include <map>
#include <string>
#include <string_view>

namespace simulation {

// Whole HTTP responses, by path. Checks and clients ask so often that the simulator answers itself.
using Responses = std::map<std::string, std::string>;

// Listens, or changes how a listener behaves. Without responses, it reports each connection as
// "accepted". While it hangs, it accepts and answers nothing.
void listen(Id id, Host& host, const Address& address, Responses responses, bool hangs);
// Reports "dialed", with the address after the hook has changed it.
void dial(Id id, Host& host, Address to, bool is_udp);
void send(Id id, std::string_view bytes);
// Closing a listener with responses closes its connections too.
void close(Id id);

}  // namespace simulation
