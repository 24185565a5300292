#include "agent/discovery/remote/public_record.hpp"

#include "agent/discovery/catalog/remote_record.hpp"
#include "agent/discovery/catalog/remote_tree.hpp"
#include "tests/support/publications.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace agent::remote {
namespace {

catalog::InstanceView instance_with_secrets() {
    Check check;
    check.definition.id = "alive";
    check.definition.kind = CheckKind::grpc;
    check.definition.grpc = "secret:1";
    check.definition.notes = "secret";
    check.status = {Health::warning, "secret"};
    NodeRecord node;
    node.checks = {check};
    node.problems = {{.text = "secret"}};
    node.meta = {{"rack", "7"}};
    node.tagged_addresses = {{"wan", "198.51.100.1"}};
    auto view = support::make_service("web", {{support::make_node("host1", "10.0.0.1", node)}})
                    ->instances.front();
    support::change_record(view, [&](InstanceRecord& record) {
        record.checks = {check};
        record.service.unit = "secret.service";
        record.drain = Drain{.reason = "deploy", .by = "secret"};
        record.dns = DnsOrigin{"secret"};
    });
    return view;
}

TEST(PublicRecord, has_health_and_drain_but_nothing_of_how_they_came_about) {
    const auto record = make_public(instance_with_secrets(), "east", false);
    const auto content = catalog::encode_remote(record.instance, record.node);
    catalog::RemoteTree tree;
    tree.put({catalog::remote_path({"web", "web-1", "host1", "east"}), content, {}});
    tree.take_changed();
    const auto& remote = tree.services().at("web").front().instances.front();

    EXPECT_THAT(content, testing::Not(testing::HasSubstr("secret")));
    EXPECT_EQ(remote.health(), Health::critical) << "it is drained";
    EXPECT_TRUE(remote.is_drained());
    EXPECT_EQ(remote.node->record.meta.at("rack"), "7");
    EXPECT_EQ(digest_of(remote), digest_of(to_view(record)));
}

TEST(PublicRecord, with_wan_has_no_private_address) {
    auto instance = instance_with_secrets();
    const auto exported = [&] {
        const auto record = make_public(instance, "east", true);
        EXPECT_THAT(catalog::encode_remote(record.instance, record.node),
                    testing::Not(testing::HasSubstr("10.0.0.")));
        return std::string(to_view(record).address()) + ":" +
               std::to_string(record.instance.service.port);
    };
    EXPECT_EQ(exported(), "198.51.100.1:8080");

    support::change_record(instance, [](auto& record) { record.service.address = "10.0.0.9"; });
    EXPECT_EQ(exported(), ":8080") << "the address of its node does not lead to it";

    support::change_record(instance, [](auto& record) {
        record.service.tagged_addresses["wan"] = {"198.51.100.9", 443};
    });
    EXPECT_EQ(exported(), "198.51.100.9:443");
}

}  // namespace
}  // namespace agent::remote
