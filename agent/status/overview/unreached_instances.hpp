#pragma once
// The instances that clients' hosts cannot reach, with one line for each, however many hosts say so.
//
// Fed by:  Picture, with the problems of each host.
// Read by: Picture.
// Thread:  the reader's. Pure.
// Holds:   `host` and `about` of a line are the instance's host, so they stay as clients come and go.

#include "agent/base/model/problem.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/status/overview/overview.hpp"

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace agent::overview {

class UnreachedInstances {
public:
    // Replaces what the host `client` reports.
    void put(const std::string& client, const Problems& problems);

    // Returns a line for each host of instances. `here`: the host of this agent.
    [[nodiscard]] std::vector<Line>
    find(const std::string& service, const Reader& reader, const std::string& here) const;
    // The empty name stands for reports about several services.
    [[nodiscard]] std::vector<std::string> services() const;
    [[nodiscard]] bool has(std::string_view service) const { return reports_.contains(service); }

private:
    using Reports = std::map<std::string, Problem>;  // by client

    std::map<std::string, Problems> of_clients_;
    // By service, then by the host of its instance.
    std::map<std::string, std::map<std::string, Reports>, catalog::FoldedOrder> reports_;
};

}  // namespace agent::overview
