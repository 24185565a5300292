#pragma once
// The reports of the simulator to its driver.

#include "tests/simulation/simulator/hosts.hpp"

#include <boost/json.hpp>

#include <cstdint>
#include <string_view>

namespace simulation {

// The driver numbers its processes and sockets. The simulator's own have negative numbers.
using Id = std::int64_t;
Id make_id();

// `id` says whom it concerns. Bytes in `details` are hexadecimal.
void report(Id id, std::string_view what, boost::json::object details = {});

// Lets the simulation run until the deadline, or for a millisecond after the first report.
boost::json::array await_reports(Time deadline);

}  // namespace simulation
