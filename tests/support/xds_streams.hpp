#pragma once
// What an xDS stream needs around it, without sockets: a catalog, a clock and a client.

#include "modules/xds/review.hpp"
#include "tests/support/publications.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace support {

struct XdsScene final : agent::xds::Source {
    std::optional<agent::xds::Finding> find(const agent::xds::Target& target) override {
        if (target.service == "unread") return std::nullopt;
        const auto found = services.find(target.service);
        return agent::xds::Finding{found == services.end() ? nullptr : found->second};
    }
    void forget(const std::string& service) override { forgotten.push_back(service); }

    void set(const std::string& service, const std::vector<Instance>& instances) {
        services[service] = make_service(service, instances);
        lists.refresh(service);
    }
    agent::xds::Review review() {
        next_review.reset();
        return review_streams(context.streams, now, next_review);
    }

    std::map<std::string, std::shared_ptr<const agent::catalog::ServiceView>> services;
    std::vector<std::string> forgotten;
    std::string forbidden = "secret";
    agent::xds::Clusters clusters{{"api", true}, {"secret", false}, {"web", false}};
    agent::xds::Time now;
    std::optional<agent::xds::Time> next_review;
    agent::xds::EndpointLists lists{*this, {}};
    agent::xds::Counters counters;
    agent::xds::StreamContext context{lists,
                                      counters,
                                      "roster.internal",
                                      [this] { return now; },
                                      [this]() -> const auto& {return clusters;
}, [] {}
};  // namespace support
agent::xds::Client client{
    "user app",
    {},
    [this](const auto& service) { return service != forbidden; },
    [this](const auto& service) { return service != forbidden ? "" : "no right"; }};
}
;

}  // namespace support
