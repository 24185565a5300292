#include "http/server/catalog_view.hpp"

#include "tests/support/publications.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace http {
namespace {

using testing::Contains;
using testing::Not;

const auto host1 = support::make_node("host1", "10.0.0.1");
const auto host2 = support::make_node("host2", "10.0.0.2");

agent::catalog::Publication with(std::uint64_t index,
                                 std::shared_ptr<const agent::catalog::ServiceView> service) {
    auto publication = support::publication(index);
    publication.services = {{.after = std::move(service)}};
    return publication;
}

struct View : CatalogView {
    support::LastPublished last;
};

Touched apply(View& view, const agent::catalog::Publication& publication) {
    return view.apply(view.last.complete(publication), {});
}

TEST(CatalogView, holds_what_was_published_and_forgets_what_was_removed) {
    View view;
    auto first = with(5, support::make_service("web", {{.node = host1}}));
    first.nodes = {{.after = host1}};
    apply(view, first);
    EXPECT_TRUE(view.synced());
    EXPECT_NE(view.find_service("web"), nullptr);
    EXPECT_NE(view.find_node("host1"), nullptr);

    auto second = support::publication(6);
    second.services = {support::gone_service("web")};
    second.nodes = {support::gone_node("host1")};
    apply(view, second);

    EXPECT_EQ(view.find_service("web"), nullptr);
    EXPECT_EQ(view.find_node("host1"), nullptr);
    EXPECT_EQ(view.index(), 6U);
}

TEST(CatalogView, finds_names_in_any_spelling) {
    View view;
    auto first = with(5, support::make_service("Redis", {{.node = host1}}));
    first.nodes = {{.after = host1}};
    apply(view, first);
    ASSERT_NE(view.find_service("redis"), nullptr);
    EXPECT_EQ(view.find_service("redis")->name, "Redis") << "as it was registered";
    EXPECT_EQ(view.find_node("HOST1"), host1);
    EXPECT_EQ(service_key("redis"), service_key("REDIS"));

    const auto touched = apply(view, with(6, support::make_service("redis", {{.node = host2}})));
    EXPECT_THAT(touched.keys, Contains(service_key("Redis")));
    EXPECT_EQ(view.find_service("REDIS")->instances.size(), 2U);
    EXPECT_EQ(view.services().size(), 2U);
}

TEST(CatalogView, never_has_index_zero) {
    View view;
    apply(view, support::publication(0));

    EXPECT_EQ(view.index(), 1U);
    EXPECT_EQ(view.find_state("web").index, 1U);
}

TEST(CatalogView, has_an_index_for_each_service) {
    View view;
    auto web = *support::make_service("web", {{.node = host1}});
    web.index = agent::CatalogIndex{3};
    apply(view, with(7, std::make_shared<const agent::catalog::ServiceView>(web)));

    EXPECT_EQ(view.find_state("web").index, 3U);
    EXPECT_EQ(view.index(), 7U);
}

TEST(CatalogView, touches_the_list_of_services_only_when_names_or_tags_changed) {
    View view;
    auto touched =
        apply(view, with(1, support::make_service("web", {{.node = host1, .tags = {"a"}}})));
    EXPECT_THAT(touched.keys, Contains(std::string(services_key)));

    touched = apply(
        view, with(2, support::make_service("web", {{.node = host1, .port = 81, .tags = {"a"}}})));
    EXPECT_THAT(touched.keys, Not(Contains(std::string(services_key))));
    EXPECT_THAT(touched.keys, Contains(service_key("web")));
    EXPECT_THAT(touched.keys, Contains(std::string(all_key)));

    touched = apply(view, with(3, support::make_service("web", {{.node = host1, .tags = {"b"}}})));
    EXPECT_THAT(touched.keys, Contains(std::string(services_key)));
}

TEST(CatalogView, notes_when_an_instance_comes_changes_or_goes_but_not_its_health) {
    View view;
    std::uint64_t index = 0;
    const auto is_noted = [&](const std::vector<support::Instance>& instances) {
        const auto touched = apply(view, with(++index, support::make_service("web", instances)));
        const bool is_last = view.last_registration({}).version == view.version();
        EXPECT_EQ(std::ranges::count(touched.keys, registrations_key), is_last ? 1 : 0);
        return is_last;
    };

    EXPECT_TRUE(is_noted({{.node = host1}}));
    EXPECT_TRUE(is_noted({{.node = host1, .port = 81}}));
    EXPECT_FALSE(is_noted({{.node = host1, .port = 81}}));
    EXPECT_FALSE(is_noted({{.node = host1, .port = 81, .health = agent::Health::critical}}));
    EXPECT_TRUE(is_noted({}));
    EXPECT_EQ(view.last_registration("west").version, 0U);
}

// A service's znode is created before its instances and deleted after them. Without instances, the
// service is not in the list.
TEST(CatalogView, touches_the_list_of_services_when_the_first_instance_comes_and_the_last_goes) {
    View view;
    const auto empty = support::make_service("web", {});
    EXPECT_THAT(apply(view, with(1, empty)).keys, Not(Contains(std::string(services_key))));

    auto touched = apply(view, with(2, support::make_service("web", {{.node = host1}})));
    EXPECT_THAT(touched.keys, Contains(std::string(services_key)));

    touched = apply(view, with(3, empty));
    EXPECT_THAT(touched.keys, Contains(std::string(services_key)));
    EXPECT_THAT(apply(view, with(4, empty)).keys, Not(Contains(std::string(services_key))));
}

TEST(CatalogView, knows_for_how_long_the_ensemble_has_been_out_of_reach) {
    using std::chrono::seconds;
    const CatalogView::TimePoint start{seconds(100)};
    View view;
    auto publication = support::publication(1);
    view.apply(publication, start);
    EXPECT_EQ(view.last_contact(start + seconds(9)), seconds(0));

    publication.connected = false;
    view.apply(publication, start + seconds(10));
    view.apply(publication, start + seconds(12));
    EXPECT_EQ(view.last_contact(start + seconds(15)), seconds(5));

    publication.connected = true;
    view.apply(publication, start + seconds(20));
    EXPECT_EQ(view.last_contact(start + seconds(30)), seconds(0));
}

TEST(CatalogView, is_connecting_for_a_moment_after_a_start_or_a_lost_connection) {
    using std::chrono::seconds;
    const CatalogView::TimePoint start{seconds(100)};
    View view;
    auto lost = support::publication(1);
    lost.connected = false;
    view.apply(lost, start);
    EXPECT_TRUE(view.is_connecting(start + seconds(1)));
    view.apply(support::publication(1), start + seconds(1));
    EXPECT_FALSE(view.is_connecting(start + seconds(1)));

    view.apply(lost, start + seconds(10));
    view.apply(lost, start + seconds(11));
    EXPECT_TRUE(view.is_connecting(start + seconds(11)));
    EXPECT_FALSE(view.is_connecting(start + seconds(12)));
}

TEST(CatalogView, touches_only_the_nodes_whose_instances_changed) {
    View view;
    apply(view, with(1, support::make_service("web", {{.node = host1}, {.node = host2}})));

    const auto touched = apply(
        view,
        with(2,
             support::make_service(
                 "web", {{.node = host1}, {.node = host2, .health = agent::Health::critical}})));

    EXPECT_THAT(touched.keys, Contains(node_key("host2")));
    EXPECT_THAT(touched.keys, Not(Contains(node_key("host1"))));
}

TEST(CatalogView, touches_the_node_that_lost_its_instance) {
    View view;
    apply(view, with(1, support::make_service("web", {{.node = host1}, {.node = host2}})));

    const auto touched = apply(view, with(2, support::make_service("web", {{.node = host1}})));

    EXPECT_THAT(touched.keys, Contains(node_key("host2")));
    EXPECT_THAT(touched.keys, Not(Contains(node_key("host1"))));
}

TEST(CatalogView, touches_only_the_overview_when_the_connection_changed) {
    View view;
    apply(view, with(1, support::make_service("web", {{.node = host1}})));
    auto lost = support::publication(1);
    lost.connected = false;

    const auto touched = apply(view, lost);

    EXPECT_EQ(touched.keys, std::vector<std::string>{std::string(overview_key)});
    EXPECT_FALSE(view.connected());
}

TEST(CatalogView, says_that_the_ensemble_was_restored_when_the_index_goes_back) {
    View view;
    EXPECT_FALSE(apply(view, support::publication(9)).restored);
    EXPECT_TRUE(apply(view, support::publication(4)).restored);
    EXPECT_EQ(view.index(), 4U);
}

}  // namespace
}  // namespace http
