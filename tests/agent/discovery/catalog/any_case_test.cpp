#include "agent/discovery/catalog/any_case.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::catalog {
namespace {

std::shared_ptr<const ServiceView>
service(const std::string& name, std::uint64_t index, const std::vector<std::string>& ids) {
    auto view = std::make_shared<ServiceView>();
    view->name = name;
    view->index = CatalogIndex{index};
    for (const auto& id : ids) {
        InstanceRecord record;
        record.service.name = name;
        record.service.id = id;
        record.node = "host1";
        support::edit(*view)->emplace_back(PackedRecord(record));
    }
    return view;
}

TEST(AnyCase, finds_all_spellings_of_a_name_and_no_other) {
    ByAnyCase<int> numbers{{"redis", 1},
                           {"Redis", 2},
                           {"redi", 3},
                           {"redis2", 4},
                           {"red-is", 5},
                           {"Zoo", 6},
                           {"api", 7}};

    const auto [first, last] = numbers.equal_range(AnyCase{"REDIS"});
    std::vector<std::string> found;
    for (auto at = first; at != last; ++at) found.push_back(at->first);
    EXPECT_EQ(found, (std::vector<std::string>{"Redis", "redis"}));
    EXPECT_EQ(numbers.find(std::string_view("redis"))->second, 1);
    EXPECT_EQ(numbers.count(AnyCase{"redis1"}), 0U);
    EXPECT_EQ(numbers.begin()->first, "api");
}

TEST(AnyCase, compares_names_and_patterns) {
    EXPECT_TRUE(is_same_name("Redis", "rEDIS"));
    EXPECT_FALSE(is_same_name("redis", "redis2"));
    EXPECT_FALSE(is_same_name("\xC3\x84", "\xC3\xA4")) << "DNS knows ASCII only";
    EXPECT_TRUE(covers("API-*", "api-users"));
    EXPECT_TRUE(covers("*", ""));
    EXPECT_FALSE(covers("api-*", "api"));
    EXPECT_FALSE(covers("api", "api-users"));
}

TEST(AnyCase, makes_one_service_of_all_spellings) {
    const auto one = service("Redis", 5, {"b"});
    EXPECT_EQ(unite({}), nullptr);
    EXPECT_EQ(unite({one}), one);

    const auto all = unite({one, service("redis", 7, {"a", "c"})});
    EXPECT_EQ(all->name, "Redis");
    EXPECT_EQ(all->index, CatalogIndex{7});
    ASSERT_EQ(all->instances.size(), 3U);
    EXPECT_EQ(all->instances[0].record.id(), "a");
    EXPECT_EQ(all->instances[1].record.id(), "b");
    EXPECT_EQ(all->instances[1].record.service(), "Redis");
}

}  // namespace
}  // namespace agent::catalog
