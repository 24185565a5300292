#pragma once
// Finds the nodes and services that have an IP address, for the reverse lookups of other agents.
//
// Fed by:  CatalogView, with each change.
// Read by: roster/excerpt.
// Thread:  http.
// Holds:   an instance that has its node's address is found only as that node.

#include "agent/discovery/catalog/views.hpp"

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace http {

class AddressIndex {
public:
    void apply(const agent::catalog::Change<agent::catalog::NodeView>& change);
    void apply(const agent::catalog::Change<agent::catalog::ServiceView>& change);

    // Each returns 64 names at most.
    [[nodiscard]] std::vector<std::string> find_nodes(std::string_view address) const;
    [[nodiscard]] std::vector<std::string> find_services(std::string_view address) const;

private:
    // By address and name: how many instances of the service have it; 1 for a node.
    using Owners = std::map<std::pair<std::string, std::string>, std::size_t>;

    static std::vector<std::string> find(const Owners& owners, std::string_view address);

    Owners nodes_;
    Owners services_;
};

}  // namespace http
