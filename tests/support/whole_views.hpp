#pragma once
// Creates the sites "east" (the own), "north" and "west", and views of a service in all of them.

#include "agent/discovery/catalog/abroad.hpp"
#include "tests/support/publications.hpp"

namespace support {

struct ThreeSites {
    agent::sites::Site& east() { return sites.all.at(0); }
    agent::sites::Site& north() { return sites.all.at(1); }
    agent::sites::Site& west() { return sites.all.at(2); }
    agent::sites::FailoverRule& rule() { return sites.rules.at(0); }

    // "web" has `here` in this site, and one healthy instance in each other site.
    [[nodiscard]] std::shared_ptr<const agent::catalog::ServiceView>
    web(const std::vector<agent::Health>& here) const {
        const auto node = make_node("host1", "10.0.0.1");
        std::vector<Instance> instances;
        for (const auto health : here) instances.push_back({.node = node, .health = health});
        const auto one = make_service("web", {{.node = node}})->instances;
        return make_whole(
            "web",
            agent::catalog::arrange(here.empty() ? nullptr : make_service("web", instances),
                                    {{.site = "north", .instances = one, .healthy = 1},
                                     {.site = "west", .instances = one, .healthy = 1}},
                                    sites,
                                    sites.rule_of("web")));
    }
    agent::catalog::Publication publish(const std::vector<agent::Health>& here) {
        auto step = publication(5);
        step.sites = std::make_shared<const agent::sites::Sites>(sites);
        step.services = {{.after = web(here)}};
        return last.complete(step);
    }

    static agent::sites::SiteRecord linked(std::uint32_t round_trip_ms) {
        return {.state = agent::sites::SiteState::linked,
                .since_ms = 1000,
                .is_steady = true,
                .round_trip_ms = round_trip_ms};
    }

    agent::sites::Sites sites{
        {{"east", {.is_own = true}}, {"north", linked(90)}, {"west", linked(20)}}, {{"web"}}};
    LastPublished last;
};

}  // namespace support
