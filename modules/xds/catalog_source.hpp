#pragma once
// Finds services and clusters in the catalog of the http thread.
//
// Read by: EndpointLists; the streams of Envoy.
// Thread:  http.
// Holds:   an agent that follows a part of the catalog follows each service that has a subscriber.
// Fails:   while no server answers, such a service stays unknown, so a client keeps the list that it has.

#include "coord/base/loop.hpp"
#include "http/server/api.hpp"
#include "modules/xds/stream.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace agent::xds {

class CatalogSource final : public Source {
public:
    // `keep` is catalog.keep.
    CatalogSource(http::Api& api,
                  std::chrono::milliseconds keep,
                  std::function<void(const std::string& service)> on_known);

    std::optional<Finding> find(const Target& target) override;
    void forget(const std::string& service) override { wanted_.erase(service); }
    // One for each service that a plain name can reach.
    [[nodiscard]] Clusters list_clusters() const;

private:
    struct Wanted {
        Time due = {};
        bool is_known = false;
        std::string failure = {};
    };

    void ask_for_due();
    coord::Task<void> ask(std::string service);

    http::Api& api_;
    std::chrono::milliseconds keep_;
    std::function<void(const std::string&)> on_known_;
    std::map<std::string, Wanted> wanted_;  // empty if the agent follows all
    std::size_t asking_ = 0;
    coord::Loop loop_;
};

}  // namespace agent::xds
