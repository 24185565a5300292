#include "agent/base/model/check.hpp"
#include "agent/base/model/packed.hpp"

#include <gtest/gtest.h>

namespace agent {
namespace {

TEST(Packed, returns_the_value_also_where_a_field_is_empty_but_its_default_is_not) {
    Check check;
    check.definition.method.clear();
    check.definition.header = {{"a", std::string("\0\xff", 2)}};
    check.definition.success_before_passing = -1;
    check.definition.initial_status = Health::passing;
    check.definition.source = Source::unit;
    check.status = {Health::warning, std::string(100'000, 'x')};

    EXPECT_EQ(Packed(check).unpack(), check);
    EXPECT_EQ(Packed(Check()).unpack(), Check());
}

TEST(Packed, keeps_every_source_of_a_check) {
    CheckDefinition check;
    for (const auto source : {Source::api, Source::container, Source::node_writer}) {
        check.source = source;
        EXPECT_EQ(Packed(check).unpack(), check);
    }
}

TEST(PackedMap, lists_the_last_value_of_each_key_in_order) {
    using Words = std::vector<std::string>;
    PackedMap<Words> map;
    map.put("b", {"old"});
    map.put("c", {});
    map.put("a", {"one", "two"});
    map.put("b", {"new"});
    map.erase("c");

    using Plain = std::map<std::string, Words>;
    EXPECT_EQ(Plain(map.begin(), map.end()), (Plain{{"a", {"one", "two"}}, {"b", {"new"}}}));
    EXPECT_EQ(map.get("b"), Words{"new"});
    EXPECT_EQ(map.get("c"), std::nullopt);
    EXPECT_TRUE(map.find("c") == map.end());  // NOLINT(*-container-contains): this tests find().
}

}  // namespace
}  // namespace agent
