#include "agent/status/overview/host_sightings.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <functional>

namespace agent::overview {
namespace {

using Node = std::shared_ptr<const catalog::NodeView>;
using Service = std::shared_ptr<const catalog::ServiceView>;
using Names = std::vector<std::string>;

Node node(
    const std::string& name, const std::function<void(NodeRecord&)>& change = [](auto&) {}) {
    NodeRecord record;
    change(record);
    record.name = name;
    record.id = "id-of-" + name;
    return std::make_shared<const catalog::NodeView>(catalog::NodeView{record});
}

Service service(const std::string& name, const Names& nodes) {
    catalog::ServiceView view;
    view.name = name;
    for (const auto& on : nodes) {
        InstanceRecord record;
        record.service.name = name;
        record.service.id = name;
        record.node = on;
        support::edit(view)->emplace_back(PackedRecord(record));
    }
    return std::make_shared<const catalog::ServiceView>(view);
}

catalog::Publication synced(std::vector<coord::Change<catalog::NodeView>> nodes,
                            std::vector<coord::Change<catalog::ServiceView>> services = {}) {
    catalog::Publication publication;
    publication.synced = true;
    publication.nodes = std::move(nodes);
    publication.services = std::move(services);
    return publication;
}

TEST(HostSightings, a_host_that_vanishes_is_remembered_with_its_services) {
    HostSightings hosts;
    EXPECT_TRUE(hosts.apply(synced({{nullptr, node("a")}, {nullptr, node("b")}})));
    EXPECT_EQ(hosts.here().size(), 2U);

    hosts.apply(synced({{node("a"), nullptr}},
                       {{service("web", {"a", "a", "b"}), service("web", {"b"})},
                        {service("db", {"b"}), service("db", {"b"})}}));

    EXPECT_FALSE(hosts.here().contains("a"));
    EXPECT_EQ(hosts.gone().at("a").services, Names{"web"});
    EXPECT_FALSE(hosts.gone().at("a").is_leaving);

    hosts.apply(synced({{nullptr, node("a")}}));
    EXPECT_TRUE(hosts.gone().empty());
}

TEST(HostSightings, a_host_that_says_so_has_left_and_its_services_went_before_it) {
    HostSightings hosts;
    hosts.apply(synced({{nullptr, node("a")}}));
    const auto leaving = node("a", [](auto& record) { record.leaving = true; });

    hosts.apply(synced({{node("a"), leaving}}));
    hosts.apply(synced({}, {{service("web", {"a"}), service("web", {})}}));
    EXPECT_TRUE(hosts.here().contains("a"));
    hosts.apply(synced({{leaving, nullptr}}));

    EXPECT_TRUE(hosts.gone().at("a").is_leaving);
    EXPECT_EQ(hosts.gone().at("a").services, Names{"web"});
}

TEST(HostSightings, a_revoked_host_is_gone_though_its_znode_is_there) {
    const auto revoked = node("a", [](auto& record) {
        record.drain.emplace();
        record.drain->reason = "revoked";
        record.drain->now = true;
    });
    HostSightings hosts;
    hosts.apply(synced({{nullptr, node("a")}}));

    hosts.apply(synced({{node("a"), revoked}}));
    EXPECT_TRUE(hosts.here().empty());
    hosts.apply(synced({{revoked, nullptr}}));

    EXPECT_TRUE(hosts.gone().at("a").is_revoked);
}

TEST(HostSightings, nothing_is_known_of_hosts_that_only_a_saved_catalog_had) {
    HostSightings hosts;
    catalog::Publication saved;
    saved.nodes = {{nullptr, node("a")}, {nullptr, node("b")}};
    hosts.apply(saved);
    EXPECT_FALSE(hosts.is_synced());

    hosts.apply(synced({{node("a"), nullptr}}));

    EXPECT_EQ(hosts.here().size(), 1U);
    EXPECT_TRUE(hosts.gone().empty());
}

TEST(HostSightings, knows_the_servers_of_the_core_and_no_external_nodes) {
    HostSightings hosts;
    const auto server = node("a", [](auto& record) { record.raft_id = "00000000000000aa"; });
    const auto router = node("router", [](auto& record) { record.external = true; });
    hosts.apply(synced({{nullptr, server}, {nullptr, router}}));

    EXPECT_EQ(hosts.here().size(), 1U);
    EXPECT_EQ(hosts.servers(), (ServerNodes{{"00000000000000aa", "a"}}));
    hosts.apply(synced({{server, nullptr}}));
    EXPECT_TRUE(hosts.servers().empty());
}

}  // namespace
}  // namespace agent::overview
