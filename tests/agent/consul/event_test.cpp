#include "agent/consul/event.hpp"

#include "coord/base/uuid.hpp"

#include <gtest/gtest.h>

namespace agent::consul {
namespace {

UserEvent event_for(const std::string& node, const std::string& service, const std::string& tag) {
    UserEvent event;
    event.name = "deploy";
    event.node_filter = node;
    event.service_filter = service;
    event.tag_filter = tag;
    return event;
}

TEST(UserEvent, has_an_id_whose_halves_make_its_index) {
    auto event = event_for("", "", "");
    event.salt = 0x0123456789abcdef;
    event.index = CatalogIndex{0x10};

    EXPECT_EQ(event.uuid(), "01234567-89ab-cdef-0123-456789abcdff");
    EXPECT_TRUE(coord::is_uuid(event.uuid()));
}

TEST(UserEvent, is_for_those_whom_its_filters_match) {
    const std::vector<FilteredService> services{{"web", {"v1"}}, {"db", {}}};
    const auto is_for_us = [&](const UserEvent& event) {
        return concerns(event, "host1", services);
    };

    EXPECT_TRUE(is_for_us(event_for("", "", "")));
    EXPECT_TRUE(is_for_us(event_for("host", "", ""))) << "filters are not anchored";
    EXPECT_FALSE(is_for_us(event_for("^host$", "", "")));
    EXPECT_TRUE(is_for_us(event_for("", "web|cache", "v1")));
    EXPECT_FALSE(is_for_us(event_for("", "db", "v1"))) << "the tag of another service";
    EXPECT_FALSE(is_for_us(event_for("(", "", ""))) << "not a pattern";
}

TEST(UserEvent, has_filters_that_ignore_case) {
    EXPECT_TRUE(
        concerns(event_for("^HOST1$", "^web$", "^master$"), "host1", {{"Web", {"Master"}}}));
    EXPECT_FALSE(concerns(event_for("^HOST\\D$", "", ""), "host1", {})) << "\\D is not \\d";
}

TEST(UserEvent, is_refused_with_the_texts_of_consul) {
    EXPECT_EQ(find_fault(event_for("host", "web", "v1")), std::nullopt);
    EXPECT_EQ(find_fault(event_for("", "", "v1")),
              "Cannot provide tag filter without service filter");
    EXPECT_TRUE(find_fault(event_for("(", "", "")));
    EXPECT_TRUE(find_fault(UserEvent()));
}

}  // namespace
}  // namespace agent::consul
