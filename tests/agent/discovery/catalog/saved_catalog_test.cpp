#include "agent/discovery/catalog/saved_catalog.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::catalog {
namespace {

SavedCatalog small_catalog() {
    const auto host1 = support::make_node("host1", "10.0.0.1");
    const auto host2 = support::make_node("host2", "10.0.0.2");
    SavedCatalog catalog;
    catalog.ensemble = "zk1:2181";
    catalog.saved_ms = 1'700'000'000'000;
    catalog.index = CatalogIndex{42};
    catalog.nodes = {host1, host2};
    catalog.services = {support::make_service("db", {}),
                        support::make_service("web", {{host1}, {.node = host2, .port = 81}})};
    catalog.dynamic_names = {{"printer.office", "{}"}};
    catalog.acl = "{}";
    return catalog;
}

TEST(SavedCatalog, is_read_back_as_it_was) {
    const auto read = decode_catalog(encode(small_catalog()));

    ASSERT_TRUE(read.value) << read.error;
    const auto& catalog = *read.value;
    EXPECT_EQ(catalog.ensemble, "zk1:2181");
    EXPECT_EQ(catalog.saved_ms, 1'700'000'000'000);
    EXPECT_EQ(catalog.index, CatalogIndex{42});
    ASSERT_EQ(catalog.nodes.size(), 2U);
    EXPECT_EQ(catalog.nodes[1]->record, small_catalog().nodes[1]->record);
    ASSERT_EQ(catalog.services.size(), 2U);
    EXPECT_EQ(catalog.services[0]->name, "db");
    const auto& instances = catalog.services[1]->instances;
    ASSERT_EQ(instances.size(), 2U);
    EXPECT_EQ(instances[1].record.port(), 81);
    EXPECT_EQ(instances[1].address(), "10.0.0.2");
    EXPECT_EQ(instances[1].health(), Health::passing);
    EXPECT_EQ(catalog.dynamic_names, small_catalog().dynamic_names);
    EXPECT_EQ(catalog.acl, "{}");
}

TEST(SavedCatalog, that_is_large_is_written_in_small_pieces) {
    auto catalog = small_catalog();
    for (int i = 10'000; i < 20'000; ++i)
        catalog.services.push_back(
            support::make_service("x" + std::to_string(i), {{catalog.nodes[0]}}));
    const auto all = encode(catalog);
    std::size_t largest = 0;

    encode(catalog, [&](std::size_t offset, std::string_view octets) {
        EXPECT_EQ(all.substr(offset, octets.size()), octets);
        largest = std::max(largest, octets.size());
    });

    EXPECT_LT(largest, all.size() / 5);
    EXPECT_EQ(decode_catalog(all).value.value().services.size(), catalog.services.size());
}

TEST(SavedCatalog, has_no_field_that_the_last_release_cannot_read) {
    auto catalog = small_catalog();
    auto web = *catalog.services.back();
    support::change_record(support::edit(web)->front(),
                           [](auto& record) { record.service.expect = 3; });
    support::change_record(support::edit(web)->back(),
                           [](auto& record) { record.service.ephemeral = true; });
    support::change_record(support::edit(web)->back(),
                           [](auto& record) { record.service.registered_by = "1000"; });
    catalog.services.back() = std::make_shared<const ServiceView>(web);

    EXPECT_EQ(encode(catalog), encode(small_catalog()));
}

TEST(SavedCatalog, has_no_author_of_a_drain) {
    const auto encode_with = [](const std::string& by) {
        auto catalog = small_catalog();
        auto web = *catalog.services.back();
        support::change_record(support::edit(web)->front(),
                               [&](auto& record) { record.drain = Drain{.reason = "", .by = by}; });
        catalog.services.back() = std::make_shared<const ServiceView>(web);
        return encode(catalog);
    };

    EXPECT_EQ(encode_with("ann"), encode_with(""));
}

TEST(SavedCatalog, that_is_damaged_is_refused) {
    const auto octets = encode(small_catalog());

    for (std::size_t i = 0; i < octets.size(); ++i) {
        auto damaged = octets;
        damaged[i] = static_cast<char>(damaged[i] ^ 1);
        EXPECT_FALSE(decode_catalog(damaged).value) << i;
        EXPECT_FALSE(decode_catalog(octets.substr(0, i)).value) << i;
    }
    EXPECT_EQ(decode_catalog("").error, "it has another format");
    EXPECT_EQ(decode_catalog(octets + "x").error, "it is damaged: its checksum is wrong");
}

TEST(SavedCatalog, that_is_out_of_order_is_refused) {
    auto catalog = small_catalog();
    std::swap(catalog.services[0], catalog.services[1]);
    EXPECT_EQ(decode_catalog(encode(catalog)).error, "it is damaged");

    catalog = small_catalog();
    catalog.nodes[1] = catalog.nodes[0];
    EXPECT_EQ(decode_catalog(encode(catalog)).error, "it is damaged");
}

}  // namespace
}  // namespace agent::catalog
