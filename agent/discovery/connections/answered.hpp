#pragma once
// The addresses and ports of the instances that are in the answers, and their services.
//
// Fed by:  Silence, with the catalog's services.
// Thread:  agent. Pure.
// Holds:   a change takes time for the changed instances, and for all of a service that has other
//          sites in its view. The question has no tags, but an instance of another site also counts
//          if it has a tag that too few instances in the answer have.

#include "agent/base/host/sockets.hpp"
#include "agent/discovery/verdict/fallback.hpp"
#include "agent/discovery/verdict/selection.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::connections {

class AnsweredEndpoints {
public:
    // Returns the service as this host answers it without the core; null if that is the catalog's.
    using FindCorrected = std::function<const catalog::ServiceView*(const std::string& name)>;

    explicit AnsweredEndpoints(verdict::Question question) : question_(std::move(question)) {}

    // Takes the state of a service; null: it was removed. Returns its endpoints that are no longer
    // in any answer.
    std::vector<host::Endpoint> put(const std::string& name,
                                    std::shared_ptr<const catalog::ServiceView> view);

    [[nodiscard]] bool contains(const host::Endpoint& endpoint) const;
    [[nodiscard]] std::set<host::Endpoint> find_all(const boost::asio::ip::address& address) const;
    [[nodiscard]] const catalog::ServiceView*
    find_service(const std::string& name) const;  // or null
    [[nodiscard]] std::set<std::string> services_at(const host::Endpoint& endpoint) const;
    // Empty if it is in no answer.
    [[nodiscard]] std::string node_at(const host::Endpoint& endpoint) const;
    // Whether each service at the endpoint has an instance in its answers that is not `silent`.
    [[nodiscard]] bool has_others(const host::Endpoint& endpoint,
                                  const std::set<host::Endpoint>& silent,
                                  const FindCorrected& find_corrected = {}) const;

private:
    // The instances of other sites in the answers of a service.
    struct Abroad {
        std::map<host::Endpoint, std::string> nodes;
        bool replaces_home = false;  // No instance of this site is in the answers, however healthy.
    };
    struct Service {
        std::shared_ptr<const catalog::ServiceView> view;
        verdict::FallbackCount count;
        Abroad abroad;
    };

    [[nodiscard]] Abroad find_in_other_sites(const catalog::ServiceView* view) const;
    [[nodiscard]] bool is_in(const catalog::InstanceView* instance, verdict::Fallback last) const;
    [[nodiscard]] std::vector<const Service*> find_at(const host::Endpoint& endpoint) const;

    verdict::Question question_;
    std::map<std::string, Service> services_;
    // The number of a service's instances that have the endpoint.
    std::map<std::pair<host::Endpoint, const Service*>, std::uint32_t> endpoints_;
};

}  // namespace agent::connections
