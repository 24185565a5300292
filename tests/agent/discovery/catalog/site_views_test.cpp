#include "agent/discovery/catalog/site_views.hpp"

#include "agent/discovery/verdict/selection.hpp"
#include "tests/support/publications.hpp"
#include "tests/support/remote_instances.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace agent::catalog {
namespace {

using std::chrono_literals::operator""s;
using testing::ElementsAre;
using testing::IsEmpty;

// This site is the west. The test plays the tree.
class SiteViewsTest : public testing::Test {
protected:
    SiteViewsTest() {
        views.set_sites(all, coord::Zxid{1});
        set_here({Health::passing});
    }
    SiteViews::Published set_here(const std::vector<Health>& healths) {
        std::vector<support::Instance> instances;
        instances.reserve(healths.size());
        for (const auto health : healths)
            instances.push_back(
                {.node = support::make_node("host1", "10.0.0.1"), .health = health});
        auto step = support::publication(++index);
        const auto after = support::make_service("web", instances);
        step.services.push_back({std::exchange(here, after), after});
        return views.merge(std::make_shared<const Publication>(std::move(step)), now);
    }
    SiteViews::Published follow_remote(const support::RemoteInstance& instance) {
        views.remote().put(support::remote_znode(instance, static_cast<std::int64_t>(++index)));
        views.take_remote();
        return views.take_changes(now);
    }
    static std::vector<std::string> answer_of(const ServiceView& view) {
        std::vector<std::string> addresses;
        for (const auto& choice : verdict::select(view, {.where = {Scope::plain}}))
            if (is_in(choice.rule)) addresses.emplace_back(choice.instance->address());
        return addresses;
    }
    [[nodiscard]] std::vector<std::string> answer() const {
        return answer_of(*views.find_whole("web"));
    }

    sites::Sites all{{support::linked_site("east"), support::own_site("west")}, {{"web"}}};
    std::shared_ptr<const ServiceView> here;
    std::set<std::string> unread;
    SiteViews views{{40s,
                     [this](auto name) { return name == "web" ? here : nullptr; },
                     [this](const auto& name) { return unread.contains(name); }}};
    SiteViews::TimePoint now;
    std::uint64_t index = 1;
};

TEST_F(SiteViewsTest, a_change_abroad_is_none_for_readers_of_this_site) {
    const auto of_web = follow_remote({"east", "1"});
    const auto of_db = follow_remote({"east", "1", "db"});

    EXPECT_EQ(of_web->services.at(0).before, here);
    EXPECT_EQ(of_web->services.at(0).after->abroad->here, here);
    EXPECT_EQ(of_db->services.at(0).before, nullptr);
    EXPECT_EQ(of_db->index, CatalogIndex{index});
    EXPECT_THAT(narrow(of_web, Scope::home)->services, IsEmpty());
    EXPECT_THAT(narrow(of_db, Scope::plain)->services, IsEmpty()) << "it has no rule";
}

TEST_F(SiteViewsTest, a_rule_or_a_lost_service_changes_only_the_views_that_it_concerns) {
    for (const auto* const service : {"web", "db", "api-1", "api-2"})
        follow_remote({"east", "1", service});
    const auto set = [this] {
        views.set_sites(all, coord::Zxid{static_cast<std::int64_t>(++index)});
        std::vector<std::string> names;
        const auto changes = views.take_changes(now);
        for (const auto& change : changes->services) names.push_back(change.either().name);
        return names;
    };

    all.rules = {{"db"}, {"web"}};
    EXPECT_THAT(set(), ElementsAre("db"));
    all.rules = {{"api-*"}, {"web"}};
    EXPECT_THAT(set(), ElementsAre("api-1", "api-2", "db"));
    all.all.front().record.state = sites::SiteState::stale;
    EXPECT_EQ(set().size(), 4U);
    all.all.front().record.exceptions = {"web"};
    EXPECT_THAT(set(), ElementsAre("web"));
}

TEST_F(SiteViewsTest, an_exclusive_rule_bars_this_site_even_if_its_own_site_has_nothing) {
    all.rules = {{"web", 1, {"east", "west"}, sites::ActiveSite{"web", "east", 1, "east"}}};
    views.set_sites(all, coord::Zxid{static_cast<std::int64_t>(++index)});
    views.take_changes(now);
    EXPECT_THAT(answer(), IsEmpty());

    follow_remote({"east", "1"});
    EXPECT_THAT(answer(), ElementsAre("192.0.2.1"));
    follow_remote({"east", "1", "web", Health::critical});
    EXPECT_THAT(answer(), IsEmpty());
}

TEST_F(SiteViewsTest, a_site_that_has_stood_in_stays_for_a_while) {
    follow_remote({"east", "1"});
    EXPECT_THAT(answer(), ElementsAre("10.0.0.1"));
    set_here({Health::critical});
    EXPECT_THAT(answer(), ElementsAre("192.0.2.1"));

    set_here({Health::passing});
    now += 39s;
    set_here({Health::passing, Health::critical});
    EXPECT_THAT(answer(), ElementsAre("10.0.0.1", "192.0.2.1"));
    EXPECT_EQ(views.next_change(), now + 1s);
    EXPECT_EQ(views.take_changes(now), nullptr);

    ASSERT_NE(views.take_changes(now + 1s), nullptr);
    EXPECT_THAT(answer(), ElementsAre("10.0.0.1"));
    EXPECT_EQ(views.next_change(), std::nullopt);
}

TEST_F(SiteViewsTest, hosts_fail_back_at_different_times) {
    std::set<std::chrono::seconds> times;
    for (int i = 0; i < 1000; ++i)
        times.insert(
            std::chrono::floor<std::chrono::seconds>(fail_back_of("h" + std::to_string(i))));

    EXPECT_EQ(*times.begin(), 30s);
    EXPECT_EQ(times.size(), 60U);
}

TEST_F(SiteViewsTest, the_instances_of_a_removed_site_go_at_once_and_a_confirmation_changes_none) {
    follow_remote({"east", "1"});
    all.all.front().record.confirmed = 7;
    views.set_sites(all, coord::Zxid{8});
    EXPECT_THAT(views.take_changes(now)->services, IsEmpty());

    views.set_sites({}, coord::Zxid{9});

    const auto published = views.take_changes(now);
    EXPECT_EQ(published->services.at(0).after, here);
    EXPECT_EQ(published->sites, nullptr);
}

TEST_F(SiteViewsTest, a_new_service_waits_until_all_sites_have_been_read) {
    here = nullptr;
    unread = {"web"};
    EXPECT_THAT(set_here({Health::critical})->services, IsEmpty());

    unread.clear();
    const auto published = follow_remote({"east", "1"});

    EXPECT_EQ(published->services.at(0).before, nullptr);
    EXPECT_EQ(published->services.at(0).after->instances.size(), 1U);
}

TEST_F(SiteViewsTest, a_saved_catalog_has_remote_instances_and_rules) {
    set_here({});
    follow_remote({"east", "1"});
    follow_remote({"east", "1", "db"});
    auto saved = collect({here}, {});
    views.save(saved);

    const auto read = decode_catalog(encode(saved)).value.value();
    auto step = support::publication(1);
    step.services.push_back({nullptr, read.services.at(0)});
    SiteViews next({40s, [](auto) { return nullptr; }});
    const auto restored = next.restore(read, std::make_shared<const Publication>(step), now);

    EXPECT_EQ(*restored->sites, all);
    ASSERT_EQ(restored->services.size(), 2U);
    EXPECT_EQ(restored->services[0].after->abroad->here, nullptr);
    EXPECT_THAT(answer_of(*restored->services[1].after), ElementsAre("192.0.2.1"));
    EXPECT_THAT(answer_of(*list_whole(read).at(1)), ElementsAre("192.0.2.1")) << "as an excerpt";
}

}  // namespace
}  // namespace agent::catalog
