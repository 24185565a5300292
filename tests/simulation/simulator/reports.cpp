#include "tests/simulation/simulator/reports.hpp"

#include "tests/simulation/simulator/scheduler.hpp"

#include <algorithm>
#include <utility>

namespace simulation {
namespace {

boost::json::array unsent_reports;
Id last_id = 0;

}  // namespace

Id make_id() { return --last_id; }

void report(Id id, std::string_view what, boost::json::object details) {
    unsent_reports.push_back(boost::json::array{id, what, std::move(details)});
    wake(&unsent_reports);
}

boost::json::array await_reports(Time deadline) {
    if (unsent_reports.empty()) wait_on(&unsent_reports, deadline);
    if (now() < deadline) sleep_for(std::min<Time>(std::chrono::milliseconds(1), deadline - now()));
    return std::exchange(unsent_reports, {});
}

}  // namespace simulation
