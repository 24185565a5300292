#include "agent/discovery/catalog/chosen_part.hpp"

#include "tests/support/publications.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

namespace agent::catalog {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// The test plays the caches.
class ChosenPartTest : public testing::Test {
protected:
    ChosenPartTest() {
        tree.subscribe([this](const auto& publication) {
            last = publication;
            part.published(*publication);
        });
        part.listed({"db", "web", "Web", "web-2", "%zz"});
    }
    static std::function<void(const std::string&, bool)> switch_in(std::set<std::string>& set) {
        return [&set](const std::string& child, bool is_followed) {
            EXPECT_NE(set.erase(child) > 0, is_followed) << child;
            if (is_followed) set.insert(child);
        };
    }
    void put_instance(const std::string& service, const std::string& node) {
        const auto data = R"({"name":"x","serviceId":"a","port":80,"node":")" + node + "\"}";
        tree.put_below_services({"/services/" + service + "/a@" + node, data, {}});
    }
    void read_node(const std::string& node) {
        tree.put_node({node_path(node), R"({"name":"x","address":"10.0.0.1"})", {}});
        part.node_read(node);
    }
    void settle() {
        part.settle();
        ++zxid;
        tree.settled(coord::Zxid{zxid}, coord::Zxid{zxid}, true, {});
    }
    void follow_db_on(const std::string& node) {
        part.want_service("db", true);
        put_instance("db", node);
        part.service_read("db");
        read_node(node);
        settle();
    }

    std::set<std::string> services;
    std::set<std::string> nodes;
    CatalogTree tree;
    ChosenPart part{tree, {switch_in(services), switch_in(nodes), [] {}}, 6};
    std::shared_ptr<const Publication> last;
    std::int64_t zxid = 0;
};

TEST_F(ChosenPartTest, follows_all_spellings_of_a_name_and_all_matches_of_a_pattern) {
    part.want_service("WEB", true);
    part.want_service("late", true);
    EXPECT_THAT(services, ElementsAre("Web", "web"));

    part.want_patterns({"web*"});
    part.want_service("web", false);
    part.named("late", true);
    part.named("web-3", true);
    settle();
    EXPECT_THAT(services, ElementsAre("Web", "late", "web", "web-2", "web-3"));
    EXPECT_TRUE(last->directory->contains("late"));

    part.want_patterns({});
    EXPECT_THAT(services, ElementsAre("late"));
}

TEST_F(ChosenPartTest, publishes_a_service_only_with_all_instances_and_their_nodes) {
    part.want_service("db", true);
    put_instance("db", "host1");
    settle();
    EXPECT_EQ(tree.find_service("db"), nullptr);

    put_instance("db", "host2");
    part.service_read("db");
    read_node("host1");
    settle();
    EXPECT_EQ(tree.find_service("db"), nullptr);
    EXPECT_FALSE(part.is_complete());

    part.want_node("later", true);
    read_node("host2");
    settle();
    ASSERT_EQ(last->services.size(), 1U) << "a node that was wanted later does not delay it";
    EXPECT_EQ(last->services[0].before, nullptr);
    EXPECT_EQ(last->services[0].after->instances[1].address(), "10.0.0.1");
}

TEST_F(ChosenPartTest, gives_up_a_service_with_its_nodes_and_the_guard_holds_nothing) {
    follow_db_on("host1");
    EXPECT_THAT(nodes, ElementsAre("host1"));

    tree.removed_node(node_path("host1"), {});
    part.want_service("db", false);
    settle();

    EXPECT_EQ(last->services.at(0).after, nullptr);
    EXPECT_TRUE(tree.guard().is_idle());
    EXPECT_THAT(services, IsEmpty());
    EXPECT_THAT(nodes, IsEmpty());
}

TEST_F(ChosenPartTest, keeps_a_removed_service_while_the_guard_holds_its_instance) {
    follow_db_on("host1");

    tree.removed_node(node_path("host1"), {});
    tree.removed_below_services("/services/db", {});
    part.named("db", false);
    settle();
    EXPECT_EQ(tree.find_service("db")->instances[0].hold(), Hold::last);
    EXPECT_THAT(services, ElementsAre("db"));

    tree.guard().release("host1");
    settle();
    EXPECT_THAT(services, IsEmpty());
}

TEST_F(ChosenPartTest, holds_what_the_server_held_when_it_began_to_follow) {
    const auto lost = support::make_node("lost", "10.0.0.7");
    const auto alive = support::make_node("alive", "10.0.0.8");
    part.want_service("db", true);

    part.assume(support::make_service("db", {{alive}, {lost}}));
    part.service_read("db");
    part.node_read("lost");
    read_node("alive");
    settle();

    const auto& instances = tree.find_service("db")->instances;
    ASSERT_EQ(instances.size(), 1U) << "the other one was deregistered";
    EXPECT_EQ(instances[0].address(), "10.0.0.7");
    EXPECT_EQ(instances[0].hold(), Hold::last);
}

TEST_F(ChosenPartTest, knows_a_limited_number_of_names) {
    for (const auto* name : {"a", "b", "c", "d"}) part.named(name, true);
    settle();

    EXPECT_EQ(last->directory->size(), 6U);
}

TEST_F(ChosenPartTest, goes_on_with_what_was_saved) {
    follow_db_on("host1");
    SavedCatalog saved;
    tree.save(saved);
    saved.asked = {{"service/db", 5}};
    const auto read = decode_catalog(encode(saved)).value.value();
    services.clear();
    nodes.clear();
    CatalogTree next;

    ChosenPart(next, {switch_in(services), switch_in(nodes), [] {}}, 6).restore(read);

    EXPECT_THAT(services, ElementsAre("db"));
    EXPECT_THAT(nodes, ElementsAre("host1"));
    EXPECT_TRUE(next.restore(read)->directory->contains("web-2"));
    EXPECT_EQ(read.asked, saved.asked);
}

}  // namespace
}  // namespace agent::catalog
