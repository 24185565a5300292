#pragma once
// Makes the publications of the site "east", which is linked to "west" and, farther away, "north".

#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/catalog/remote_tree.hpp"
#include "tests/support/publications.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace support {

class LinkedCatalog {
public:
    LinkedCatalog() {
        const auto linked = [](std::uint32_t round_trip_ms) {
            return agent::sites::SiteRecord{.state = agent::sites::SiteState::linked,
                                            .is_steady = true,
                                            .round_trip_ms = round_trip_ms};
        };
        sites.all = {{"east", {.is_own = true}}, {"north", linked(80)}, {"west", linked(20)}};
    }

    agent::sites::Site& site(const std::string& name) {
        return *std::ranges::find(sites.all, name, &agent::sites::Site::name);
    }

    // Replaces the instances that a site has of the service.
    void set(const std::string& site,
             const std::string& service,
             const std::vector<Instance>& instances) {
        auto& known = services_[service];
        const auto view = make_service(service, instances);
        if (site == "east") {
            known.here = instances.empty() ? nullptr : view;
            return;
        }
        auto remote = view->instances.to_vector();
        for (auto& instance : remote) {
            change_record(instance, [&](auto& record) { record.datacenter = site; });
            auto node = *instance.node;
            node.record.datacenter = site;
            instance.node = std::make_shared<const agent::catalog::NodeView>(std::move(node));
        }
        const auto healthy =
            std::ranges::count_if(remote, &agent::catalog::InstanceView::is_healthy);
        std::erase_if(known.parts, [&](const auto& part) { return part.site == site; });
        known.parts.push_back({site, remote, {}, static_cast<std::size_t>(healthy)});
    }

    // Has every service, as after a change of the sites.
    agent::catalog::Publication publish() {
        auto step = publication(++index_);
        step.sites = std::make_shared<const agent::sites::Sites>(sites);
        for (auto& [name, known] : services_) {
            const auto view = make_whole(
                name, arrange(known.here, known.parts, sites, sites.rule_of(name)), step.index);
            if (view != known.shown)
                step.services.push_back({std::exchange(known.shown, view), view});
        }
        return step;
    }

    agent::sites::Sites sites;

private:
    struct Service {
        std::shared_ptr<const agent::catalog::ServiceView> here;
        std::vector<agent::catalog::SitePart> parts;
        std::shared_ptr<const agent::catalog::ServiceView> shown;
    };

    std::map<std::string, Service> services_;
    std::uint64_t index_ = 1000;
};

}  // namespace support
