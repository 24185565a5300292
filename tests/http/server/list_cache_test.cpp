#include "http/server/list_cache.hpp"

#include "tests/support/publications.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>

namespace http {
namespace {

using agent::catalog::ServiceView;

ListCache::View service_of_size(const std::string& name, std::size_t count) {
    auto view = *support::make_service(
        name, std::vector<support::Instance>(count, {support::make_node("host1", "10.0.0.1")}));
    view.instances = agent::catalog::Instances().changed({}, view.instances.to_vector());
    return std::make_shared<const ServiceView>(std::move(view));
}

ListCache::Instances all_instances(const ListCache::View& view) {
    ListCache::Instances all;
    for (const auto& instance : view->instances) all.push_back(&instance);
    return all;
}

std::string written_anew(const ListCache::Instances& instances, ListForm form) {
    boost::json::array list;
    for (const auto* instance : instances) list.emplace_back(encode_instance(*instance, form));
    return boost::json::serialize(list);
}

ListCache::View changed_at_random(const ListCache::View& before, std::minstd_rand& random) {
    auto view = *before;
    auto instances = view.instances.to_vector();
    const auto place = static_cast<std::ptrdiff_t>(random() % instances.size());
    auto& one = instances[static_cast<std::size_t>(place)];
    const auto number = random();
    switch (random() % 7) {
        case 0: one.modify_index = agent::CatalogIndex{number}; break;
        case 1: one.create_index = agent::CatalogIndex{number}; break;
        case 2:
            one.node = support::make_node("host1", "10.0.0." + std::to_string(number % 200));
            break;
        case 3:
            one.hold = number % 2 == 0 ? agent::catalog::Hold::many : agent::catalog::Hold::none;
            break;
        case 4:
            support::change_record(
                one, [&](auto& record) { record.service.tags = {std::to_string(number)}; });
            break;
        case 5:
            instances.push_back(one);
            support::change_record(instances.back(), [&](auto& record) {
                record.service.id = std::to_string(number);
            });
            break;
        default:
            if (instances.size() > 1) instances.erase(instances.begin() + place);
    }
    std::ranges::sort(instances, agent::catalog::in_order);
    view.instances = std::move(instances);
    return std::make_shared<const ServiceView>(std::move(view));
}

TEST(ListCache, after_random_changes_every_list_is_as_if_written_anew) {
    std::minstd_rand random(7);  // NOLINT(cert-msc51-cpp): the same changes in each run
    ListCache cache;
    auto view = service_of_size("web", 8);
    for (int step = 0; step < 400; ++step) {
        if (random() % 3 != 0) view = changed_at_random(view, random);
        const auto form = random() % 2 == 0 ? ListForm::health : ListForm::catalog;
        auto instances = all_instances(view);
        std::erase_if(instances, [&](const auto*) { return random() % 4 == 0; });

        ASSERT_EQ(cache.make(view, form, instances, "")->body, written_anew(instances, form))
            << step;
    }
}

TEST(ListCache, a_change_writes_one_instance_and_ends_the_lists_of_its_service) {
    ListCache cache;
    const auto before = service_of_size("web", 20);
    const auto list = cache.make(before, ListForm::health, all_instances(before), "all");
    auto changed = *before;
    support::edit(changed)->at(5).modify_index = agent::CatalogIndex{99};
    const auto after = std::make_shared<const ServiceView>(std::move(changed));

    EXPECT_EQ(cache.find(before, "all"), list);
    EXPECT_EQ(cache.find(before, "other"), nullptr);
    EXPECT_EQ(cache.find(after, "all"), nullptr);
    EXPECT_NE(cache.make(after, ListForm::health, all_instances(after), "")->hash, list->hash);
    EXPECT_EQ(cache.find(after, "all"), nullptr);
    EXPECT_EQ(cache.find(after, ""), nullptr);
    EXPECT_EQ(cache.written(), 21U);
}

TEST(ListCache, the_service_that_was_not_asked_for_longest_makes_room) {
    const auto a = service_of_size("a", 3);
    const auto b = service_of_size("b", 3);
    const auto c = service_of_size("c", 3);
    ListCache unlimited;
    unlimited.make(a, ListForm::health, all_instances(a), "all");
    ListCache cache(2 * unlimited.bytes());

    for (const auto& view : {a, b, a, c})
        cache.make(view, ListForm::health, all_instances(view), "all");

    EXPECT_NE(cache.find(a, "all"), nullptr);
    EXPECT_EQ(cache.find(b, "all"), nullptr);
    EXPECT_NE(cache.find(c, "all"), nullptr);
}

TEST(ListCache, a_list_beyond_the_limit_is_whole_and_not_kept) {
    const auto view = service_of_size("web", 3);
    ListCache cache(100);

    EXPECT_EQ(cache.make(view, ListForm::catalog, all_instances(view), "all")->body,
              written_anew(all_instances(view), ListForm::catalog));
    EXPECT_EQ(cache.bytes(), 0U);
}

TEST(ListCache, forgets_a_service_that_nobody_asks_for) {
    const auto view = service_of_size("web", 3);
    ListCache cache;
    const ListCache::TimePoint start;
    cache.make(view, ListForm::health, all_instances(view), "all");

    cache.forget_idle(start + ListCache::kept_for);
    EXPECT_NE(cache.find(view, "all"), nullptr);
    cache.forget_idle(start + 2 * ListCache::kept_for);
    EXPECT_GT(cache.bytes(), 0U);
    cache.forget_idle(start + 3 * ListCache::kept_for);
    EXPECT_EQ(cache.bytes(), 0U);
}

}  // namespace
}  // namespace http
