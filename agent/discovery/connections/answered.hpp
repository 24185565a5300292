#pragma once
// The addresses and ports of the instances that are in the answers, and their services.
//
// Fed by:  Silence, with the catalog's services.
// Thread:  agent. Pure.
// Holds:   an instance without a port, or with a hostname instead of an address, has no endpoint.

#include "agent/base/host/sockets.hpp"
#include "agent/discovery/catalog/selection.hpp"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::connections {

class AnsweredEndpoints {
public:
    explicit AnsweredEndpoints(catalog::Question question) : question_(std::move(question)) {}

    // Takes the state of a service; null: it was removed. Returns its endpoints that are no longer
    // in any answer.
    std::vector<host::Endpoint> put(const std::string& name,
                                    std::shared_ptr<const catalog::ServiceView> view);

    [[nodiscard]] bool contains(const host::Endpoint& endpoint) const;
    [[nodiscard]] std::set<std::string> services_at(const host::Endpoint& endpoint) const;
    // Empty if it is in no answer.
    [[nodiscard]] std::string node_at(const host::Endpoint& endpoint) const;
    // Whether each service at the endpoint has an instance in its answers that is not `silent`.
    [[nodiscard]] bool has_others(const host::Endpoint& endpoint,
                                  const std::set<host::Endpoint>& silent) const;

private:
    template <class Visit>
    void visit(const catalog::ServiceView& view, Visit visit) const;
    [[nodiscard]] std::vector<const catalog::ServiceView*>
    views_at(const host::Endpoint& endpoint) const;

    catalog::Question question_;
    std::map<std::string, std::shared_ptr<const catalog::ServiceView>> views_;
    std::set<std::pair<host::Endpoint, const catalog::ServiceView*>> endpoints_;  // of `views_`
};

}  // namespace agent::connections
