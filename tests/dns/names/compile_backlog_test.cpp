#include "dns/names/compile_backlog.hpp"

#include "tests/support/publications.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <random>

namespace dns {
namespace {

using testing::ElementsAre;

// Slices have two services of one instance.
class CompileBacklogTest : public testing::Test {
protected:
    using Publication = agent::catalog::Publication;

    static Publication with(const std::vector<std::string>& services, std::uint16_t port = 80) {
        auto step = support::publication(port);
        for (const auto& name : services)
            step.services.push_back({.after = support::make_service(name, {{{}, "", port}})});
        return step;
    }
    std::shared_ptr<const Publication> take(Publication step) {
        return backlog.take(std::make_shared<const Publication>(std::move(step)));
    }
    static std::vector<std::string> services_of(const std::shared_ptr<const Publication>& slice) {
        std::vector<std::string> names;
        for (const auto& service : slice->services) names.push_back(service.either().name);
        return names;
    }

    CompileBacklog backlog{4};
};

TEST_F(CompileBacklogTest, a_small_publication_is_not_copied) {
    const auto small = std::make_shared<const Publication>(with({"a", "b"}));

    EXPECT_EQ(backlog.take(small), small);
    EXPECT_TRUE(backlog.is_empty());
}

TEST_F(CompileBacklogTest, unchanged_instances_count_only_if_services_are_compiled_whole) {
    auto step = support::publication(1);
    for (const auto* name : {"a", "b"}) {
        std::vector<support::Instance> instances(9);
        const auto before = support::make_service(name, instances);
        instances[4].health = agent::Health::critical;
        step.services.push_back({before, support::make_service(name, instances)});
    }
    CompileBacklog whole(4, true);

    EXPECT_THAT(services_of(take(step)), ElementsAre("a", "b"));
    EXPECT_THAT(services_of(whole.take(std::make_shared<const Publication>(step))),
                ElementsAre("a"));
}

TEST_F(CompileBacklogTest, only_the_last_slice_of_the_first_read_is_synced) {
    const auto first = take(with({"a", "b", "c", "d", "e"}));
    const auto second = backlog.next();
    const auto last = backlog.next();

    EXPECT_THAT(services_of(first), ElementsAre("a", "b"));
    EXPECT_THAT(services_of(second), ElementsAre("c", "d"));
    EXPECT_THAT(services_of(last), ElementsAre("e"));
    EXPECT_FALSE(first->synced || first->connected || first->exact);
    EXPECT_FALSE(second->synced || second->connected || second->exact);
    EXPECT_TRUE(last->synced && last->connected && last->exact);
    EXPECT_TRUE(backlog.is_empty());
}

TEST_F(CompileBacklogTest, a_saved_catalog_stays_in_use_and_stale_meanwhile) {
    backlog.restored();

    const auto first = take(with({"a", "b", "c"}));

    EXPECT_TRUE(first->synced);
    EXPECT_FALSE(first->connected);
}

TEST_F(CompileBacklogTest, a_lost_connection_is_told_at_once) {
    take(with({"a"}));
    EXPECT_TRUE(take(with({"a", "b", "c"}))->connected);
    auto lost = with({});
    lost.connected = false;

    EXPECT_FALSE(take(lost)->connected);
    EXPECT_FALSE(backlog.next()->connected);
}

TEST_F(CompileBacklogTest, a_newer_change_goes_first_and_replaces_the_one_that_waits) {
    take(with({"a", "b", "c", "d"}));

    EXPECT_THAT(services_of(take(with({"d", "z"}))), ElementsAre("d", "z"));
    EXPECT_THAT(services_of(backlog.next()), ElementsAre("c"));
}

TEST_F(CompileBacklogTest, nodes_come_before_all_services_and_go_after_them) {
    auto step = with({"a", "b", "c"});
    step.nodes = {support::gone_node("back"),
                  support::gone_node("gone"),
                  {.after = support::make_node("new", "10.0.0.1")}};
    auto later = with({});
    later.nodes = {{.after = support::make_node("back", "10.0.0.2")}};

    const auto first = take(step);
    take(later);
    const auto last = backlog.next();

    ASSERT_EQ(first->nodes.size(), 1U);
    EXPECT_EQ(first->nodes[0].after->record.name, "new");
    ASSERT_EQ(last->nodes.size(), 1U);
    EXPECT_EQ(last->nodes[0].before->record.name, "gone");
}

TEST_F(CompileBacklogTest, no_service_starves_while_others_keep_changing) {
    take(with({"a", "b", "c", "d", "y", "z"}));
    backlog.next();
    take(with({"a", "b", "c", "d"}));

    EXPECT_THAT(services_of(backlog.next()), ElementsAre("y", "z"));
}

TEST_F(CompileBacklogTest, the_slices_add_up_to_the_newest_state) {
    using State = std::map<std::string, std::shared_ptr<const agent::catalog::ServiceView>>;
    State published;
    State compiled;
    const auto apply = [](const Publication& step, State& to) {
        for (const auto& service : step.services) to[service.either().name] = service.after;
    };
    std::minstd_rand random(1);
    for (std::uint16_t round = 1; round < 500; ++round) {
        auto step = with({}, round);
        for (const auto* name : {"a", "b", "c", "d", "e", "f", "g"}) {
            const auto kind = random() % 4;
            if (kind == 0) step.services.push_back(support::gone_service(name));
            if (kind == 1) step.services.push_back(with({name}, round).services[0]);
        }
        apply(step, published);
        apply(*take(step), compiled);
        while (!backlog.is_empty() && random() % 2 == 0) apply(*backlog.next(), compiled);
        ASSERT_TRUE(!backlog.is_empty() || compiled == published) << "round " << round;
    }
}

}  // namespace
}  // namespace dns
