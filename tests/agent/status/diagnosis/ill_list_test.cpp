#include "agent/status/diagnosis/ill_list.hpp"

#include "tests/support/catalog_step.hpp"
#include "tests/support/random_service.hpp"

#include <gtest/gtest.h>

namespace agent::diagnosis {
namespace {

using support::Instance;

const auto ill_host = support::make_node("host1", "10.0.0.1");
const auto other_host = support::make_node("host2", "10.0.0.2");

std::shared_ptr<const catalog::ServiceView> make_failing(const std::vector<Instance>& instances,
                                                         const std::string& output,
                                                         const std::string& check_id = "tcp") {
    auto service = *support::make_service("web", instances);
    for (auto& instance : support::edit(service)) {
        if (!instance.is_failing()) continue;
        support::change_record(instance, [&](auto& record) {
            Check check;
            check.definition.id = check_id;
            if (check_id != "tcp") check.definition.kind = CheckKind::container;
            check.definition.service_id = "web-1";
            check.status.output = output;
            record.checks = {check};
        });
    }
    return std::make_shared<const catalog::ServiceView>(std::move(service));
}

const Instance ill_instance{.node = ill_host, .health = Health::critical};

TEST(IllList, lists_instances_with_a_failed_check) {
    IllList list;
    const auto failing = make_failing({ill_instance, {.node = other_host}}, "refused");
    list.publish(support::changed_services({{nullptr, failing}}));

    ASSERT_EQ(list.all().size(), 1U);
    const auto& [patient, illness] = *list.all().begin();
    EXPECT_EQ(patient, (Patient{"web", "web-1", "host1"}));
    EXPECT_EQ(illness.at, (net::HostPort{"10.0.0.1", 8080}));
    EXPECT_EQ(illness.check.text, "check tcp: refused");

    list.publish(
        support::changed_services({{failing, support::make_service("web", {{.node = ill_host}})}}));
    EXPECT_TRUE(list.all().empty());
}

TEST(IllList, has_no_port_to_try_for_a_container_that_is_starting) {
    const auto port_of = [](const std::string& output) {
        IllList list;
        const std::string state = "container:web-1";
        list.publish(
            support::changed_services({{nullptr, make_failing({ill_instance}, output, state)}}));
        return list.all().at({"web", "web-1", "host1"}).at.port;
    };

    EXPECT_EQ(port_of("starting: port 8080 accepts no connection"), 0);
    EXPECT_EQ(port_of("unhealthy"), 8080);
}

TEST(IllList, leaves_out_what_is_off_starts_or_has_no_host) {
    auto leaving = ill_instance;
    leaving.draining = true;
    auto off = ill_instance;
    off.maintenance = true;
    auto kept = ill_instance;
    kept.hold = catalog::Hold::last;
    IllList list;

    list.publish(
        support::changed_services({{nullptr, make_failing({leaving, off, kept}, "refused")}}));
    EXPECT_TRUE(list.all().empty());
    list.publish(support::changed_services({{nullptr, make_failing({ill_instance}, "")}}));
    EXPECT_TRUE(list.all().empty()) << "its check has not run yet";
}

TEST(IllList, lists_hosts_with_a_full_disk_or_a_failed_check) {
    NodeRecord full;
    full.conditions = {{"disk_full", "the disk of / is full"}, {"clock_wrong", "ahead"}};
    IllList list;
    list.publish(
        support::changed_nodes({{nullptr, support::make_node("host3", "10.0.0.3", full)}}));

    ASSERT_EQ(list.all().size(), 1U);
    EXPECT_EQ(list.all().begin()->first, (Patient{"", "", "host3"}));
    EXPECT_EQ(list.all().begin()->second.check.text, "the disk of / is full");

    list.publish(support::changed_nodes({{nullptr, support::make_node("host3", "10.0.0.3")}}));
    EXPECT_TRUE(list.all().empty());
}

TEST(IllList, remembers_the_ports_of_lost_hosts) {
    const auto both =
        support::make_service("web", {{.node = ill_host}, {.node = other_host, .port = 81}});
    auto kept = Instance{.node = other_host, .port = 82};
    kept.hold = catalog::Hold::last;
    IllList list;
    list.publish(support::changed_nodes({{nullptr, ill_host}, {nullptr, other_host}}));
    list.publish(support::changed_services({{nullptr, both}}));
    EXPECT_EQ(list.hosts().size(), 2U);

    auto step =
        support::changed_services({{both, support::make_service("web", {{.node = ill_host}})},
                                   {nullptr, support::make_service("db", {kept})}});
    step.nodes = {{other_host, nullptr}};
    list.publish(step);

    EXPECT_EQ(list.hosts(), (std::set<std::string, std::less<>>{"host1"}));
    EXPECT_EQ(list.ports_of_lost("host2"),
              (std::vector<net::HostPort>{{"10.0.0.2", 81}, {"10.0.0.2", 82}}));
    EXPECT_TRUE(list.ports_of_lost("host1").empty());
}

TEST(IllList, chooses_two_other_hosts_and_spreads_the_work) {
    std::set<std::string, std::less<>> hosts;
    for (int i = 0; i < 10; ++i) hosts.insert("host" + std::to_string(i));
    std::map<std::string, int> chosen;
    constexpr int patients = 500;
    for (int i = 0; i < patients; ++i) {
        const Patient patient{"web", "web-" + std::to_string(i), "host1"};
        const auto witnesses = choose_witnesses(patient, hosts);
        ASSERT_EQ(witnesses.size(), 2U);
        EXPECT_EQ(witnesses, choose_witnesses(patient, hosts));
        for (const auto& witness : witnesses) ++chosen[witness];
    }
    EXPECT_EQ(chosen.count("host1"), 0U);
    EXPECT_EQ(chosen.size(), 9U);
    for (const auto& [host, times] : chosen) EXPECT_GT(times, patients * 2 / 9 / 2) << host;
    EXPECT_TRUE(choose_witnesses({"web", "1", "host1"}, {"host1"}).empty());
}

TEST(IllList, follows_random_changes_as_if_it_read_all_anew) {
    support::RandomService web(150, 50);
    IllList list;
    for (int step = 0; step < 600; ++step) {
        const auto before = list.all();
        const auto revision = list.revision();
        list.publish(web.change());

        IllList anew;
        anew.publish(support::changed_services({{nullptr, web.view()}}));
        ASSERT_EQ(list.all(), anew.all()) << step;
        ASSERT_TRUE(list.all() == before || list.revision() > revision) << step;
    }
    EXPECT_FALSE(list.all().empty());
}

TEST(IllList, agents_agree_on_the_patients_of_a_service_beyond_the_limit) {
    support::RandomService web(1000, 90);
    IllList list;
    for (int step = 0; step < 1500; ++step) list.publish(web.change());

    IllList anew;
    anew.publish(support::changed_services({{nullptr, web.view()}}));

    EXPECT_EQ(list.all().size(), IllList::ill_max);
    EXPECT_TRUE(list.all() == anew.all());
}

TEST(IllList, patients_beyond_the_limit_are_listed_when_others_are_well) {
    std::vector<Instance> instances;
    for (std::size_t i = 0; i < IllList::ill_max + 5; ++i)
        instances.push_back({.node = support::make_node("host" + std::to_string(1000 + i), ""),
                             .health = Health::critical});
    const auto failing = make_failing(instances, "refused");
    IllList list;
    list.publish(support::changed_services({{nullptr, failing}}));
    ASSERT_EQ(list.all().size(), IllList::ill_max);

    for (std::size_t i = 0; i < IllList::ill_max; ++i) instances[i].health = Health::passing;
    list.publish(support::changed_services({{failing, make_failing(instances, "refused")}}));

    EXPECT_EQ(list.all().size(), 5U);
}

}  // namespace
}  // namespace agent::diagnosis
