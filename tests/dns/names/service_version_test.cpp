#include "dns/names/service_version.hpp"

#include "tests/support/compiled_names.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace dns {
namespace {

class ServiceVersions : public support::CompiledNames {
protected:
    // The instance number i has the address 10.1.<i / 250>.<i % 250>.
    void publish_web(int count, const std::vector<std::string>& tags) {
        std::vector<support::Instance> many;
        for (int i = 0; i < count; ++i) {
            const auto address = "10.1." + std::to_string(i / 250) + "." + std::to_string(i % 250);
            many.push_back({.node = host1, .address = address, .tags = tags});
        }
        auto instances = support::make_service("web", many)->instances.to_vector();
        std::ranges::sort(instances, agent::catalog::in_order);
        publish(std::move(instances));
    }
    void set_health(std::size_t place, agent::Health health) {
        auto instance = web->instances[place];
        support::set_health(instance, health);
        publish(web->instances.changed({&web->instances[place]}, {instance}));
    }
    void publish(agent::catalog::Instances instances) {
        web = std::make_shared<const agent::catalog::ServiceView>(
            agent::catalog::ServiceView{.name = "web", .instances = std::move(instances)});
        face.publish({web});
    }
    // The number of answer records, asked on any thread.
    std::size_t count(const std::string& name, Slot slot) const {
        const ReadSection section;
        auto key = parse_name(name).value();
        key.pop_back();
        const auto* answers = face.table.find(Space::forward, octets(key));
        const auto* answer = answers == nullptr ? nullptr : answers->find(slot);
        return answer == nullptr ? 0 : answer->count();
    }
    std::uint64_t newly_read() {
        const auto all = face.compiler.counters().instances_read.value();
        return all - std::exchange(read, all);
    }

    std::shared_ptr<const agent::catalog::ServiceView> web;
    std::uint64_t read = 0;
};

TEST_F(ServiceVersions, a_change_reads_only_the_instance_that_changed) {
    publish_web(900, {"a"});
    newly_read();

    set_health(500, agent::Health::critical);

    EXPECT_EQ(newly_read(), 2U) << "as it was, and as it is";
    EXPECT_EQ(count("web.service", Slot::a), 899U);
}

TEST_F(ServiceVersions, answers_after_a_change_read_only_its_block) {
    publish_web(900, {"a"});
    ASSERT_EQ(count("web.service", Slot::srv), 900U);
    ASSERT_EQ(count("a.web.service", Slot::a), 900U);
    newly_read();

    set_health(500, agent::Health::critical);

    EXPECT_EQ(count("web.service", Slot::srv), 899U);
    EXPECT_EQ(count("a.web.service", Slot::a), 899U);
    EXPECT_LT(newly_read(), 150U);
}

TEST_F(ServiceVersions, a_name_is_compiled_ahead_only_while_it_is_asked) {
    publish_web(3, {});
    ASSERT_EQ(count("web.service", Slot::a), 3U);

    set_health(0, agent::Health::critical);
    newly_read();
    EXPECT_EQ(count("web.service", Slot::a), 2U);
    EXPECT_EQ(newly_read(), 0U);

    set_health(1, agent::Health::critical);
    newly_read();
    set_health(1, agent::Health::passing);
    EXPECT_EQ(newly_read(), 2U);
}

TEST_F(ServiceVersions, a_flood_of_names_takes_limited_memory) {
    std::vector<std::string> tags;
    for (int i = 0; i < 250; ++i) tags.push_back(std::to_string(i));
    publish_web(900, tags);
    const auto before = ServiceVersion::cached_name_bytes();
    for (const auto& tag : tags) ASSERT_EQ(count("no" + tag + "._web._tcp", Slot::srv), 0U);
    EXPECT_LE(ServiceVersion::cached_name_bytes(), before) << "missing names take none";

    std::size_t most = 0;
    for (const auto& tag : tags) {
        ASSERT_EQ(count(tag + ".web.service", Slot::srv), 900U);
        most = std::max(most, ServiceVersion::cached_name_bytes());
    }

    EXPECT_GT(most, cached_name_bytes_max) << "the flood is large enough";
    EXPECT_LT(most, cached_name_bytes_max + 200'000);
}

TEST_F(ServiceVersions, names_below_services_beyond_the_cache_do_not_read_them_again) {
    publish_web(1000, {"a"});
    std::vector<std::string> names;
    while (names.size() * 1000 < cached_instances_max + 5000) {
        names.push_back("web" + std::to_string(names.size()));
        face.publish({std::make_shared<const agent::catalog::ServiceView>(
            agent::catalog::ServiceView{.name = names.back(), .instances = web->instances})});
        ASSERT_EQ(count("a." + names.back() + ".service", Slot::a), 1000U);
    }
    newly_read();

    for (const auto& name : names) {
        EXPECT_EQ(count("no._" + name + "._tcp", Slot::srv), 0U);
        EXPECT_EQ(count("_no._tcp." + name + ".service", Slot::srv), 0U);
        EXPECT_EQ(count("a." + name + ".service", Slot::srv), 1000U);
    }

    EXPECT_EQ(newly_read(), 0U);
}

TEST_F(ServiceVersions, a_name_below_a_very_large_service_is_compiled_once_for_each_change) {
    publish_web(cached_names_service_max + 1, {"a"});
    const auto left_out = [&] { return face.compiler.counters().records_left_out.value(); };
    const auto before = left_out();
    const auto count_on_new_thread = [&] {
        return std::async(std::launch::async, [&] { return count("a.web.service", Slot::a); })
            .get();
    };

    EXPECT_EQ(count("a.web.service", Slot::a), 1000U);
    EXPECT_EQ(count_on_new_thread(), 1000U) << "whose cache is empty";
    EXPECT_EQ(left_out() - before, 1U);

    publish_web(cached_names_service_max + 1, {"b"});
    EXPECT_EQ(count("a.web.service", Slot::a), 0U);
    publish_web(999, {"a"});
    EXPECT_EQ(count("a.web.service", Slot::a), 999U);
}

TEST_F(ServiceVersions, a_service_that_shrinks_frees_what_was_read_of_it) {
    publish_web(900, {"a"});
    ASSERT_EQ(count("no._web._tcp", Slot::srv), 0U);
    const std::weak_ptr first = web->instances.blocks().front().instances;

    publish_web(100, {"a"});
    { const AnswerTable other; }  // Its end waits until all replaced names are freed.

    EXPECT_TRUE(first.expired());
}

TEST_F(ServiceVersions, answers_stay_valid_in_their_section_when_the_service_changes) {
    publish_web(3, {"a"});
    const ReadSection section;
    const auto* before = face.table.find(Space::forward, octets("\1a\3web\7service"));

    set_health(0, agent::Health::critical);

    EXPECT_EQ(count("a.web.service", Slot::a), 2U);
    EXPECT_EQ(before->find(Slot::srv)->count(), 3U);
    EXPECT_EQ(count("a.web.service", Slot::srv), 2U);
}

TEST_F(ServiceVersions, threads_never_get_an_older_answer_than_was_published) {
    constexpr std::size_t all = 100;
    publish_web(all, {"a"});
    std::atomic<std::size_t> healthy = all;
    std::atomic<std::size_t> rounds = 0;
    const auto keep_asking = [&] {
        for (std::size_t most = all; most > 1; ++rounds, rounds.notify_all()) {
            most = healthy;
            const auto [least, greatest] = std::minmax({count("web.service", Slot::a),
                                                        count("web.service", Slot::srv),
                                                        count("a.web.service", Slot::a),
                                                        count("a.web.service", Slot::srv)});
            EXPECT_LE(greatest, most);
            EXPECT_GE(least + 1, healthy);
            EXPECT_LE(count("_a._sub._web._tcp", Slot::ptr), most);
            EXPECT_GE(count("_services._dns-sd._udp", Slot::ptr), 1U);
        }
    };
    const std::jthread one(keep_asking);
    const std::jthread two(keep_asking);

    for (std::size_t place = 0; place + 1 < all; ++place) {
        rounds.wait(rounds);
        set_health(place, agent::Health::critical);
        --healthy;
        face.publish({support::make_service("other" + std::to_string(place), {})});
    }
}

}  // namespace
}  // namespace dns
