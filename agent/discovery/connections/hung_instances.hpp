#pragma once
// Decides when the connections to a hung instance are closed: see `close_hung`.
//
// Fed by:  SilenceWatch, with the master's findings.
// Thread:  agent. Pure: time is an argument.
// Holds:   the finding must have lasted for `after`, and for two further runs of the failing check.
//          The instance must be out of the answers, and this host must reach another one. If so many
//          instances hang that they have one finding, none of them is closed. A drain ends the
//          finding, but not the hang.

#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/discovery/connections/answered.hpp"
#include "agent/discovery/connections/close_request.hpp"

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace agent::connections {

class HungInstances {
public:
    using Time = std::chrono::steady_clock::time_point;

    explicit HungInstances(std::chrono::milliseconds after) : after_(after) {}

    void take(const std::vector<bulletins::Finding>& findings, Time now);
    // An instance that stays hung is due again after the same time.
    UnwantedPeers take_due(const AnsweredEndpoints& answered,
                           const std::set<host::Endpoint>& unreachable,
                           Time now);

private:
    struct Hang {
        Time since;
        bool has_finding = true;
    };

    std::chrono::milliseconds after_;
    // By service, node and id.
    std::map<std::tuple<std::string, std::string, std::string>, Hang> hangs_;
};

}  // namespace agent::connections
