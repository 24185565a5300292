#include "agent/discovery/catalog/catalog_tree.hpp"

#include "tests/support/now_at.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

namespace agent::catalog {
namespace {

// Znodes without an ensemble; each has a zxid of its own.
constexpr std::int64_t core_ms = 1'000'000;  // what the agent takes for the core's time

class CatalogTreeTest : public testing::Test {
protected:
    CatalogTreeTest() {
        tree.subscribe([this](const auto& publication) { last = publication; });
        tree.settled(next(), coord::Zxid{zxid}, true, now);
    }
    coord::Zxid next() { return coord::Zxid{++zxid}; }
    // Without `created`, the znode is a new one.
    void put(const std::string& path,
             const std::string& data,
             std::optional<coord::Zxid> created = std::nullopt) {
        coord::CachedZnode znode{path, data, {}};
        znode.stat.mzxid = next();
        znode.stat.czxid = created.value_or(znode.stat.mzxid);
        znode.stat.mtime = now_ms;
        if (path.starts_with(nodes_root)) return tree.put_node(znode);
        if (path.starts_with(registry::drained_root)) return tree.put_drained(znode);
        tree.put_below_services(znode);
    }
    void settle() { tree.settled(coord::Zxid{zxid}, coord::Zxid{zxid}, true, now); }

    CatalogTree tree{{.clock_ms = [] { return core_ms; }}};
    std::shared_ptr<const Publication> last;
    std::int64_t zxid = 0;
    std::int64_t now_ms = 0;
    Guard::TimePoint now;
};

TEST_F(CatalogTreeTest, publishes_as_one_step_what_was_told_since_the_last) {
    put("/services/web", "");
    put("/services/web/a@host1", R"({"name":"web","serviceId":"a","node":"host1"})");
    put("/roster/nodes/host1", R"({"name":"host1","address":"10.0.0.1"})");
    settle();

    ASSERT_EQ(last->services.size(), 1U);
    ASSERT_EQ(last->services[0].after->instances.size(), 1U);
    EXPECT_EQ(last->services[0].after->instances[0].address(), "10.0.0.1");
    EXPECT_EQ(last->changed_at, CatalogIndex{4});
    EXPECT_EQ(tree.exact_at(), CatalogIndex{4});

    tree.removed_node("/roster/nodes/host1", next());
    settle();
    ASSERT_EQ(last->nodes.size(), 1U);
    EXPECT_EQ(last->nodes[0].before->record.name, "host1");
    EXPECT_EQ(last->nodes[0].after, nullptr);
    EXPECT_EQ(last->services.at(0).after->instances[0].node, nullptr);
}

TEST_F(CatalogTreeTest, publishes_each_change_with_the_view_before_it) {
    put("/services/web/a@host1", R"({"name":"web","serviceId":"a","node":"host1"})");
    settle();
    const auto first = last->services.at(0);
    EXPECT_EQ(first.before, nullptr);

    tree.removed_below_services("/services/web/a@host1", next());
    tree.removed_below_services("/services/web", next());
    put("/services/web/b@host1", R"({"name":"web","serviceId":"b","node":"host1"})");
    settle();
    const auto second = last->services.at(0);
    EXPECT_EQ(second.before, first.after) << "though it was gone in between";
    EXPECT_EQ(second.after->instances[0].record.id(), "b");

    tree.removed_below_services("/services/web", next());
    settle();
    EXPECT_EQ(last->services.at(0).before, second.after);
    EXPECT_EQ(last->services.at(0).after, nullptr);
}

TEST_F(CatalogTreeTest, answers_with_the_list_in_a_services_own_znode) {
    put("/services/web", "10.0.0.1:80, 10.0.0.2:80");
    settle();
    const auto web = [&] { return tree.find_service("web")->instances; };
    ASSERT_EQ(web().size(), 2U);
    EXPECT_EQ(web()[0].health(), Health::passing);

    // One of them registers, and is lost again.
    put("/services/web/a@host1", R"({"name":"web","serviceId":"a","node":"host1","port":80,
                                     "serviceAddress":"10.0.0.1","drain":{"reason":"x"}})");
    settle();
    ASSERT_EQ(web().size(), 2U);
    EXPECT_EQ(web()[1].record.id(), "a");
    EXPECT_TRUE(web()[1].is_drained()) << "what is registered counts";
    EXPECT_TRUE(tree.take_endangered().empty());
    tree.removed_below_services("/services/web/a@host1", next());
    settle();
    EXPECT_EQ(web().size(), 2U);
    EXPECT_EQ(tree.take_endangered(), std::vector<std::string>{"/services/web"});
    EXPECT_TRUE(tree.take_endangered().empty());

    now_ms = 5000;
    put("/services/web", "10.0.0.2:80, 10.0.0.3:80");
    settle();
    ASSERT_EQ(web().size(), 2U);
    EXPECT_EQ(web()[0].since_ms, 0) << "it was there before";
    EXPECT_EQ(web()[1].since_ms, 5000);

    tree.removed_below_services("/services/web", next());
    settle();
    EXPECT_EQ(tree.find_service("web"), nullptr);
}

TEST_F(CatalogTreeTest, drains_what_no_agent_has_registered) {
    put("/services/web", "10.0.0.1:80, 10.0.0.2:80");
    put("/services/db/1@rack", R"({"name":"db","serviceId":"1","node":"rack","external":true})");
    settle();
    const auto is_draining = [&](const char* service) {
        return tree.find_service(service)->instances[0].is_drained();
    };
    EXPECT_FALSE(is_draining("web"));

    now_ms = 5000;
    put("/roster/drained/10.0.0.1", R"({"services":{"web:10.0.0.1:80":{"reason":"x"}}})");
    put("/roster/drained/rack", R"({"host":{"reason":"x"}})");
    settle();
    EXPECT_TRUE(is_draining("web"));
    EXPECT_EQ(tree.find_service("web")->instances[0].since_ms, 5000);
    EXPECT_FALSE(tree.find_service("web")->instances[1].is_drained());
    EXPECT_TRUE(is_draining("db"));

    tree.removed_drained("/roster/drained/10.0.0.1", next());
    tree.removed_drained("/roster/drained/rack", next());
    settle();
    EXPECT_FALSE(is_draining("web"));
    EXPECT_FALSE(is_draining("db"));
}

TEST_F(CatalogTreeTest, an_old_drain_ends_in_whichever_order_the_znodes_of_a_returned_host_arrive) {
    std::string order = "dns";  // drains, node, service
    do {
        const auto& host = order;
        put("/roster/drained/" + host, R"({"host":{"reason":"x"}})");
        for (const char part : order) {
            if (part == 'd') put("/roster/drained/" + host, "{}");
            if (part == 'n') put("/roster/nodes/" + host, R"({"name":")" + host + R"("})");
            if (part == 's')
                put("/services/web/a@" + host,
                    R"({"name":"web","serviceId":"a","node":")" + host + R"("})");
            settle();
        }
    } while (std::ranges::next_permutation(order).found);

    const auto web = tree.find_service("web");
    ASSERT_EQ(web->instances.size(), 6U);
    for (const auto& instance : web->instances)
        EXPECT_FALSE(instance.is_drained()) << instance.record.node();
}

TEST_F(CatalogTreeTest, an_external_instance_is_undrained_with_its_host_after_a_reboot) {
    put("/services/db/1@rack", R"({"name":"db","serviceId":"1","node":"rack","external":true})");
    put("/roster/drained/rack", R"({"host":{"reason":"x"}})");
    settle();
    put("/roster/nodes/rack", R"({"name":"rack","drain":{"reason":"x"}})");
    settle();
    EXPECT_TRUE(tree.find_service("db")->instances[0].is_drained());

    put("/roster/drained/rack", "{}");
    put("/roster/nodes/rack", R"({"name":"rack"})");
    settle();
    EXPECT_FALSE(tree.find_service("db")->instances[0].is_drained());
}

TEST_F(CatalogTreeTest, an_external_instance_keeps_its_own_drain_when_its_host_gets_an_agent) {
    put("/services/db/1@rack", R"({"name":"db","serviceId":"1","node":"rack","external":true})");
    put("/roster/drained/rack", R"({"services":{"1":{"reason":"x"}}})");
    settle();

    put("/roster/nodes/rack", R"({"name":"rack"})");
    settle();

    EXPECT_TRUE(tree.find_service("db")->instances[0].is_drained());
}

TEST_F(CatalogTreeTest, has_the_index_of_what_was_published_while_more_is_under_way) {
    put("/services/web", "");
    settle();
    const auto index = last->index;

    put("/services/db", "");
    tree.set_connected(true);
    EXPECT_EQ(last->index, index);
    EXPECT_TRUE(last->services.empty());
    EXPECT_EQ(tree.exact_at(), std::nullopt);

    settle();
    EXPECT_GT(last->index, index);
    EXPECT_EQ(last->services.size(), 1U);
}

TEST_F(CatalogTreeTest, says_nothing_of_what_came_and_went_between_two_publications) {
    put("/services/web", "");
    put("/roster/nodes/host1", R"({"name":"host1"})");
    tree.removed_below_services("/services/web", next());
    tree.removed_node("/roster/nodes/host1", next());
    settle();

    EXPECT_TRUE(last->services.empty());
    EXPECT_TRUE(last->nodes.empty());
}

TEST_F(CatalogTreeTest, dates_news_by_its_own_clock_and_only_missed_changes_by_their_znodes) {
    const auto register_at = [&](const std::string& service, std::int64_t stamp_ms) {
        now_ms = stamp_ms;
        put("/services/" + service + "/a@host1", R"({"name":"x","serviceId":"a","node":"host1"})");
        settle();
        return tree.find_service(service)->instances[0].changed_at;
    };
    now = support::now_at(60'000).steady;
    tree.set_connected(true);
    EXPECT_EQ(register_at("missed", core_ms - 20'000), support::coarse_at(40'000));
    EXPECT_EQ(register_at("behind", core_ms - support::one_day.count()),
              support::coarse_at(60'000));
    EXPECT_EQ(register_at("ahead", core_ms + support::one_day.count()), support::coarse_at(60'000));
    EXPECT_EQ(register_at("missed", core_ms), support::coarse_at(40'000))
        << "its state is the same";

    tree.set_connected(false);
    tree.set_connected(true);
    EXPECT_EQ(register_at("meanwhile", core_ms - 5000), support::coarse_at(55'000));
}

TEST_F(CatalogTreeTest, knows_since_when_an_instance_is_in_its_state) {
    const std::string path = "/services/web/a@host1";
    const auto since = [&] { return last->services.at(0).after->instances[0].since_ms; };
    now_ms = 1000;
    put(path, R"({"name":"web","serviceId":"a","node":"host1"})");
    settle();
    EXPECT_EQ(since(), 1000);

    now_ms = 2000;
    put(path, R"({"name":"web","serviceId":"a","node":"host1","port":80})");
    settle();
    EXPECT_EQ(since(), 1000) << "a new port does not change the state";

    now_ms = 3000;
    put(path, R"({"name":"web","serviceId":"a","node":"host1","drain":{"reason":"x"}})");
    settle();
    EXPECT_EQ(since(), 3000);

    now_ms = 4000;
    put("/roster/nodes/host1", R"({"name":"host1","drain":{"reason":"x","now":true}})");
    settle();
    EXPECT_EQ(since(), 4000);
}

TEST_F(CatalogTreeTest, an_instance_starts_until_its_checks_have_passed) {
    auto created = next();
    const auto is_starting_with = [&](CheckStatus status) {
        InstanceRecord record;
        record.service.name = record.service.id = "web";
        record.node = "host1";
        auto& check = record.checks.emplace_back();
        check.status = std::move(status);
        check.definition.id = "port";
        check.definition.kind = CheckKind::tcp;
        put("/services/web/web@host1", encode(record), created);
        settle();
        return tree.find_service("web")->instances[0].is_starting();
    };

    EXPECT_TRUE(is_starting_with({}));
    EXPECT_TRUE(is_starting_with({Health::critical, "refused"}));
    EXPECT_FALSE(is_starting_with({Health::passing, "open"}));
    EXPECT_FALSE(is_starting_with({Health::critical, "refused"}));
    EXPECT_TRUE(is_starting_with({})) << "the check has begun anew";

    EXPECT_FALSE(is_starting_with({Health::passing, "open"}));
    created = next();
    EXPECT_TRUE(is_starting_with({Health::critical, "refused"})) << "its host has booted";

    EXPECT_FALSE(is_starting_with({Health::passing, "open"}));
    EXPECT_FALSE(is_starting_with({Health::critical, "refused"}));
    created = next();
    EXPECT_FALSE(is_starting_with({Health::critical, "refused"})) << "it had failed before";
}

TEST_F(CatalogTreeTest, a_unit_that_fails_again_and_again_does_not_count_as_starting) {
    const auto created = next();
    // Without an output, the unit is active, but does not listen yet.
    const auto is_starting_with = [&](const std::string& output) {
        InstanceRecord record;
        record.service.name = record.service.id = "web";
        record.node = "host1";
        auto& check = record.checks.emplace_back();
        check.status = {Health::critical, output};
        check.definition.id = output.empty() ? std::string(reach_check_prefix) + "web" : "unit";
        if (output.empty()) {
            check.definition.start_period = std::chrono::seconds(30);
        } else {
            check.definition.kind = CheckKind::systemd;
            check.definition.systemd = "web.service";
        }
        put("/services/web/web@host1", encode(record), created);
        settle();
        return tree.find_service("web")->instances[0].is_starting();
    };

    EXPECT_TRUE(is_starting_with(""));
    EXPECT_FALSE(is_starting_with("activating: exit-code 3"));
    EXPECT_FALSE(is_starting_with(""));
    EXPECT_FALSE(is_starting_with("deactivating"));
    EXPECT_TRUE(is_starting_with("")) << "a person has restarted it";
}

class LostHost : public CatalogTreeTest {
protected:
    LostHost() {
        put("/roster/nodes/host1", R"({"name":"host1","address":"10.0.0.1"})");
        put("/services/web/a@host1", R"({"name":"web","serviceId":"a","node":"host1","port":80})");
        settle();
    }
    const Instances& instances() { return tree.find_service("web")->instances; }
    void lose_host() {
        tree.removed_node("/roster/nodes/host1", next());
        tree.removed_below_services("/services/web/a@host1", next());
        settle();
    }
};

TEST_F(LostHost, leaves_its_instances_to_the_guard) {
    lose_host();

    ASSERT_EQ(instances().size(), 1U);
    EXPECT_EQ(instances()[0].hold(), Hold::last);
    EXPECT_EQ(instances()[0].address(), "10.0.0.1") << "which was its node's";
    EXPECT_FALSE(last->exact) << "other agents may have released it";
    EXPECT_EQ(tree.find_node("host1"), nullptr);

    tree.removed_below_services("/services/web", next());
    settle();
    EXPECT_EQ(instances().size(), 1U) << "though the core has removed the empty service";

    now += std::chrono::minutes(10);
    tree.guard().take_due(now);
    settle();
    EXPECT_EQ(tree.find_service("web"), nullptr);
    EXPECT_TRUE(last->exact);
}

TEST_F(LostHost, gets_its_instances_back_as_they_were) {
    lose_host();
    put("/roster/nodes/host1", R"({"name":"host1","address":"10.0.0.1"})");
    put("/services/web/a@host1", R"({"name":"web","serviceId":"a","node":"host1","port":80})");
    settle();

    ASSERT_EQ(instances().size(), 1U);
    EXPECT_EQ(instances()[0].hold(), Hold::none);
    EXPECT_TRUE(last->exact);
}

TEST_F(LostHost, is_none_if_its_instances_went_first) {
    tree.removed_below_services("/services/web/a@host1", next());
    settle();
    tree.removed_node("/roster/nodes/host1", next());
    settle();

    EXPECT_TRUE(instances().empty());
}

// As `roster members revoke` writes it.
TEST_F(LostHost, is_let_go_when_somebody_takes_it_out_of_service) {
    lose_host();
    put("/roster/nodes/host2", R"({"name":"host2","drain":{"reason":"kernel"}})");
    settle();
    ASSERT_EQ(instances().size(), 1U);

    put("/roster/nodes/host1", R"({"name":"host1","drain":{"reason":"revoked","now":true}})");
    settle();
    EXPECT_TRUE(instances().empty());

    tree.removed_node("/roster/nodes/host1", next());
    settle();
    EXPECT_TRUE(instances().empty());
    EXPECT_FALSE(tree.guard().is_holding());
}

TEST_F(LostHost, is_judged_anew_after_a_restart) {
    lose_host();
    SavedCatalog saved;
    tree.save(saved);
    for (const auto age : {std::chrono::minutes(1), std::chrono::minutes(11)}) {
        CatalogTree next_tree;
        saved.age_min = age;
        next_tree.restore(saved);
        EXPECT_EQ(next_tree.find_service("web")->instances[0].hold(), Hold::none);

        next_tree.settled(next(), coord::Zxid{zxid}, true, now);

        EXPECT_EQ(next_tree.find_service("web") != nullptr, age == std::chrono::minutes(1));
    }
}

// Consul's clients look them up, and no client can deregister them.
TEST_F(CatalogTreeTest, has_the_servers_of_the_core_as_instances_of_consul) {
    const auto servers = [this] {
        settle();
        const auto view = tree.find_service("consul");
        return view ? view->instances : std::vector<InstanceView>();
    };
    put("/roster/nodes/host2", R"({"name":"host2","address":"10.0.0.2"})");
    EXPECT_EQ((settle(), tree.find_service("consul")), nullptr);

    put("/roster/nodes/host1",
        R"({"name":"host1","address":"10.0.0.1","raftAddress":"10.0.0.1:2888"})");
    ASSERT_EQ(servers().size(), 1U);
    EXPECT_EQ(servers()[0].address(), "10.0.0.1");
    EXPECT_EQ(servers()[0].record.port(), 2888);
    EXPECT_EQ(servers()[0].health(), Health::passing);

    put("/services/consul/consul@host1",
        R"({"name":"consul","serviceId":"consul","node":"host1"})");
    EXPECT_EQ(servers().size(), 2U);
    tree.removed_below_services("/services/consul/consul@host1", next());
    tree.removed_below_services("/services/consul", next());
    EXPECT_EQ(servers().size(), 1U);

    put("/roster/nodes/host1", R"({"name":"host1","address":"10.0.0.1"})");
    EXPECT_EQ(servers().size(), 0U);
}

TEST_F(CatalogTreeTest, lives_through_any_order_of_what_is_told) {
    put("/services/web/a@host1", R"({"name":"web","serviceId":"a","node":"host1"})");
    tree.removed_below_services("/services/web", next());
    tree.removed_below_services("/services/web/a@host1", next());
    put("/services/web/a@host1", "{");
    tree.removed_below_services("/services/none/b", next());
    tree.removed_node("/roster/nodes/none", next());
    settle();

    EXPECT_TRUE(tree.find_service("web")->instances.empty());
}

// One agent saves the catalog, and the next restores it.
class RestoredCatalog : public CatalogTreeTest {
protected:
    RestoredCatalog() {
        put("/services/web/a@host1", R"({"name":"web","serviceId":"a","node":"host1"})");
        put("/services/web/b@host2", R"({"name":"web","serviceId":"b","node":"host2"})");
        put("/services/db/c@host1", R"({"name":"db","serviceId":"c","node":"host1"})");
        put("/roster/nodes/host1", R"({"name":"host1","address":"10.0.0.1"})");
        put("/roster/nodes/host2", R"({"name":"host2","address":"10.0.0.2"})");
        settle();
        SavedCatalog saved;
        tree.save(saved);
        saved.age_min = saved.likely_age = std::chrono::minutes(1);
        restored = next_tree.restore(saved);
        next_tree.subscribe([this](const auto& publication) { last = publication; });
    }
    void put_again(const std::string& path, const std::string& data) {
        coord::CachedZnode znode{path, data, {}};
        znode.stat.czxid = znode.stat.mzxid = coord::Zxid{zxid};
        path.starts_with(nodes_root) ? next_tree.put_node(znode)
                                     : next_tree.put_below_services(znode);
    }

    CatalogTree next_tree;
    std::shared_ptr<const Publication> restored;
};

TEST_F(RestoredCatalog, is_known_but_stale_until_it_is_confirmed) {
    EXPECT_TRUE(restored->synced);
    EXPECT_FALSE(restored->connected);
    EXPECT_EQ(restored->age, std::chrono::seconds(60));
    EXPECT_EQ(restored->index, tree.index());
    ASSERT_EQ(restored->services.size(), 2U);
    EXPECT_EQ(next_tree.find_service("web")->instances[1].address(), "10.0.0.2");

    next_tree.set_connected(true);
    EXPECT_FALSE(last->connected);
    EXPECT_FALSE(next_tree.exact_at());

    next_tree.settled(next(), coord::Zxid{zxid}, true, now);
    EXPECT_TRUE(last->connected);
}

TEST_F(RestoredCatalog, loses_what_the_first_read_does_not_find) {
    put_again("/services/web", "");
    put_again("/services/web/a@host1", R"({"name":"web","serviceId":"a","node":"host1"})");
    put_again("/roster/nodes/host1", R"({"name":"host1","address":"10.0.0.1"})");
    next_tree.settled(next(), coord::Zxid{zxid}, true, now);

    EXPECT_EQ(next_tree.find_service("db"), nullptr);
    EXPECT_EQ(next_tree.find_node("host2"), nullptr);
    ASSERT_EQ(next_tree.find_service("web")->instances.size(), 1U);
    EXPECT_EQ(next_tree.find_service("web")->instances[0].address(), "10.0.0.1");
    ASSERT_EQ(last->services.size(), 2U);
    EXPECT_EQ(last->services[1].before->instances.size(), 2U);
}

// After a restart, the agent registers its services while it reads.
TEST_F(RestoredCatalog, is_not_taken_for_another_because_of_changes_during_the_read) {
    const auto begun = next();
    next();
    put_again("/services/web/a@host1", R"({"name":"web","serviceId":"a","node":"host1"})");

    next_tree.settled(begun, begun, false, now);

    EXPECT_EQ(last->index, to_index(coord::Zxid{zxid}));
    EXPECT_EQ(next_tree.find_service("web")->index, to_index(coord::Zxid{zxid}));
}

TEST_F(RestoredCatalog, of_another_ensemble_does_not_keep_its_index) {
    zxid = 2;
    put_again("/services/web/a@host1", R"({"name":"web","serviceId":"a","node":"host1"})");
    next_tree.settled(coord::Zxid{2}, coord::Zxid{2}, true, now);

    EXPECT_EQ(last->index, CatalogIndex{2});
    EXPECT_EQ(next_tree.find_service("web")->index, CatalogIndex{2});
}

// Usual names, escaped ones, Curator's, nodes, and a list that registered instances overrule.
std::pair<std::string, std::string> random_znode(std::minstd_rand& random) {
    const auto id = random() % 40;
    const auto host = id % 7;
    const auto port = 80 + random() % 3;
    const auto instance = [&](const std::string& name) {
        return fmt::format(
            R"({{"name":"web","serviceId":"{}","node":"host{}","port":{}}})", name, host, port);
    };
    switch (random() % 8) {
        case 0:
            return {fmt::format("/roster/nodes/host{}", host),
                    fmt::format(R"({{"name":"host{}","address":"10.0.0.{}"}})", host, port)};
        case 1: return {"/services/web", fmt::format("10.0.0.80:{},10.9.9.9:{}", port, id + 1)};
        case 2:
            return {fmt::format("/services/web/a%2F{}@host{}", id, host),
                    instance(fmt::format("a/{}", id))};
        case 3: return {fmt::format("/services/web/uuid-{}", id), instance(std::to_string(port))};
        default:
            return {fmt::format("/services/web/{}@host{}", id, host), instance(std::to_string(id))};
    }
}

std::vector<std::string> lines_of(const CatalogTree& tree) {
    std::vector<std::string> lines;
    for (const auto& one : instances_of(tree.find_service("web").get()))
        lines.push_back(fmt::format("{} {} {}:{} {}",
                                    one.record.znode(),
                                    one.record.id(),
                                    one.address(),
                                    one.record.port(),
                                    static_cast<std::uint64_t>(one.modify_index)));
    return lines;
}

TEST(CatalogTree, has_after_any_changes_what_a_first_read_finds) {
    const CatalogOptions options{.guard = {.hold_max = {}}};
    const auto put = [](CatalogTree& tree, const coord::CachedZnode& znode) {
        znode.path.starts_with(nodes_root) ? tree.put_node(znode) : tree.put_below_services(znode);
    };
    std::minstd_rand random(1);
    CatalogTree tree(options);
    std::map<std::string, coord::CachedZnode> znodes;
    for (std::int64_t step = 1; step <= 1500; ++step) {
        const coord::Zxid zxid{step};
        const auto [path, data] = random_znode(random);
        if (random() % 4 != 0 || path == "/services/web") {
            put(tree, znodes[path] = {path, data, {.czxid = zxid, .mzxid = zxid}});
        } else if (znodes.erase(path) > 0) {
            path.starts_with(nodes_root) ? tree.removed_node(path, zxid)
                                         : tree.removed_below_services(path, zxid);
        }
        if (random() % 5 != 0) continue;
        CatalogTree anew(options);
        for (const auto& [name, znode] : znodes) put(anew, znode);
        for (auto* one : {&tree, &anew}) one->settled(zxid, zxid, true, {});
        ASSERT_EQ(lines_of(tree), lines_of(anew)) << "step " << step;
    }
    EXPECT_GT(lines_of(tree).size(), 60U);
}

}  // namespace
}  // namespace agent::catalog
