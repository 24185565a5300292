#include "agent/discovery/connections/local_answers.hpp"

#include "agent/base/model/tag_check.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::connections {
namespace {

// The instance web-1 is this host's. Each instance has its number as its port.
class LocalAnswersTest : public testing::Test {
protected:
    using Ports = std::vector<int>;

    [[nodiscard]] std::vector<support::Instance> three() const {
        return {{own, "", 1}, {other, "", 2}, {other, "", 3}};
    }
    void list(const std::vector<support::Instance>& instances) {
        list_view(support::make_service("web", instances));
    }
    void list_view(const LocalAnswers::View& service) {
        auto step = std::make_shared<catalog::Publication>(support::publication(1));
        step->connected = is_connected;
        step->services.push_back({listed, service});
        listed = step->services.front().after;
        show(answers.take(step));
    }
    void show(const LocalAnswers::Shown& publication) {
        if (!publication) return;
        ASSERT_EQ(publication->services.size(), 1U);
        EXPECT_EQ(publication->services.front().before, shown);
        shown = publication->services.front().after;
        EXPECT_EQ(publication->exact, shown == listed);
    }
    void know(std::optional<support::Instance> instance) {
        std::optional<catalog::InstanceView> view;
        if (instance) view = support::make_service("web", {*instance})->instances.front();
        answers.set_own("web", "web-1", view);
    }
    void miss(const Ports& ports, bool are_refused) {
        Unreachable now{.endpoints = {}, .changed_services = {"web"}, .services = {"web"}};
        for (const auto port : ports)
            now.endpoints.emplace(boost::asio::ip::make_address("10.0.0.2"), port);
        if (are_refused) now.refusing = now.endpoints;
        answers.set_unreachable(now);
    }
    Ports answered(std::vector<std::string> tags = {}) {
        show(answers.take_changes());
        Ports ports;
        if (!shown) return ports;
        for (const auto& choice :
             verdict::select(*shown, {.tags = std::move(tags), .minds_meta = true}))
            if (is_first(choice.rule)) ports.push_back(choice.instance->record.port());
        return ports;
    }

    std::shared_ptr<const catalog::NodeView> own = support::make_node("host1", "10.0.0.1");
    std::shared_ptr<const catalog::NodeView> other = support::make_node("host2", "10.0.0.2");
    bool is_connected = false;
    LocalAnswers::View listed;
    LocalAnswers::View shown;
    LocalAnswers answers{
        {"host1", {.minds_meta = true}, true, [this](const auto&) { return listed; }}};
};

TEST_F(LocalAnswersTest, after_a_boot_only_the_roles_of_checks_are_withheld) {
    auto instances = support::make_service("web", {{own, "", 1}})->instances.to_vector();
    auto record = instances.front().record.unpack();
    record.service.tags = {"leader", "primary"};
    CheckDefinition check;
    check.tag = "primary";
    record.checks = {{{}, shown_status(check, {Health::passing, "role: master"})}};
    instances.front().replace(record);
    list_view(
        std::make_shared<const catalog::ServiceView>(catalog::ServiceView{"web", {}, instances}));
    auto everything = support::publication(1);
    everything.services.push_back({nullptr, listed});

    answers.withhold_own_roles(everything);

    EXPECT_EQ(answered({"primary"}), Ports());
    EXPECT_EQ(answered({"leader"}), Ports{1});
}

TEST_F(LocalAnswersTest, own_instances_leave_and_come_back) {
    list(three());
    know({{own, "", 1, {}, Health::critical}});
    EXPECT_EQ(answered(), (Ports{2, 3}));
    know({{.node = own, .port = 1, .draining = true}});
    EXPECT_EQ(answered(), (Ports{2, 3}));
    know(std::nullopt);
    EXPECT_EQ(answered(), (Ports{2, 3}));
    know({{own, "", 9}});
    EXPECT_EQ(answered(), (Ports{9, 2, 3}));

    know({{own, "", 1}});

    EXPECT_EQ(answered(), (Ports{1, 2, 3}));
    EXPECT_TRUE(answers.shows_catalog());
}

TEST_F(LocalAnswersTest, shows_new_ports_and_weights_of_an_own_instance_but_no_new_priority) {
    list(three());
    auto view = listed->instances.front();
    auto record = view.record.unpack();
    record.service.ports = {{"admin", 9001}};
    record.service.weights.passing = 7;
    record.service.meta = {{"dns-priority", "9"}, {"colour", "red"}};
    view.record = PackedRecord(record);

    answers.set_own("web", "web-1", view);

    EXPECT_EQ(answered(), (Ports{1, 2, 3}));
    record.service.meta.erase("dns-priority");
    EXPECT_EQ(shown->instances.front().record.unpack().service, record.service);
}

TEST_F(LocalAnswersTest, with_a_core_that_refuses_them_own_instances_only_leave) {
    is_connected = true;
    list({{own, "", 1, {}, Health::critical}, {other, "", 2}});
    know({{own, "", 1}});
    EXPECT_EQ(answered(), Ports{2});

    list(three());
    know(std::nullopt);

    EXPECT_EQ(answered(), (Ports{2, 3}));
}

TEST_F(LocalAnswersTest, a_correction_stays_until_the_catalog_agrees) {
    list(three());
    know({{own, "", 1, {}, Health::critical}});
    answered();

    list({{own, "", 1}, {other, "", 2}});
    EXPECT_EQ(answered(), Ports{2});
    list({{own, "", 1, {}, Health::critical}, {other, "", 2}});
    EXPECT_FALSE(answers.differs("web", "web-1"));
    EXPECT_EQ(shown, listed);
}

TEST_F(LocalAnswersTest, takes_a_role_away_and_gives_none) {
    list({{own, "", 1, {"replica"}}, {other, "", 2, {"primary"}}});

    know({{own, "", 1, {"primary"}}});

    EXPECT_EQ(answered({"primary"}), Ports{2});
    EXPECT_EQ(answered({"replica"}), Ports{});
    EXPECT_EQ(answered(), (Ports{1, 2}));
}

TEST_F(LocalAnswersTest, an_own_instance_does_not_take_over_from_a_stand_by) {
    list({{own, "", 1, {}, Health::critical},
          {.node = other, .port = 2, .meta = {{"dns-priority", "2"}}}});

    know({{own, "", 1}});

    EXPECT_EQ(answered(), Ports{2});
}

TEST_F(LocalAnswersTest, an_own_instance_that_recovers_is_no_second_primary) {
    list({{own, "", 1, {"primary", "v2"}, Health::critical}, {other, "", 2, {"primary"}}});

    know({{own, "", 1, {"primary", "v2"}}});

    EXPECT_EQ(answered({"primary"}), Ports{2});
    EXPECT_EQ(answered({"v2"}), Ports{1});
}

TEST_F(LocalAnswersTest, an_own_instance_does_not_make_stand_bys_of_the_others) {
    list({{other, "", 2}});

    know({{.node = own, .port = 1, .meta = {{"dns-priority", "0"}}}});

    EXPECT_EQ(answered(), Ports{2});
}

TEST_F(LocalAnswersTest, a_service_that_the_catalog_lacks_comes_and_goes) {
    answers.take(std::make_shared<const catalog::Publication>(
        catalog::Publication{.synced = true, .exact = true, .services = {}, .nodes = {}}));
    know({{own, "", 1, {"primary"}}});
    EXPECT_EQ(answered(), Ports{1});
    EXPECT_EQ(answered({"primary"}), Ports{});
    EXPECT_EQ(answers.correct_all({}).services.size(), 1U);

    answers.clear();

    EXPECT_EQ(answered(), Ports{});
    EXPECT_EQ(shown, nullptr);
}

TEST_F(LocalAnswersTest, leaves_unreachable_instances_out_but_never_the_last) {
    list(three());
    miss({2, 3}, false);
    EXPECT_EQ(answered(), Ports{1});
    know(std::nullopt);
    EXPECT_EQ(answered(), (Ports{2, 3}));
    miss({3}, true);
    EXPECT_EQ(answered(), Ports{2});

    answers.clear();

    EXPECT_EQ(answered(), (Ports{1, 2, 3}));
}

TEST_F(LocalAnswersTest, an_instance_that_is_kept_out_for_flapping_replaces_an_unreachable_one) {
    auto service =
        *support::make_service("web", {{other, "", 1, {}, Health::critical}, {other, "", 2}});
    support::change_record(support::edit(service)->front(), [](InstanceRecord& record) {
        record.checks.resize(1);
        record.checks[0].definition.id = std::string(flap_check_prefix) + "web-1";
        record.checks[0].definition.service_id = "web-1";
        record.checks[0].status.health = Health::critical;
    });
    support::edit(service)->front().attach(other);
    list_view(std::make_shared<const catalog::ServiceView>(service));
    EXPECT_EQ(answered(), Ports{2});

    miss({2}, false);

    EXPECT_EQ(answered(), Ports{1});
}

TEST_F(LocalAnswersTest, only_a_refusal_takes_the_last_instance_with_a_tag) {
    list({{own, "", 1, {"replica"}}, {other, "", 2, {"primary"}}, {other, "", 3, {"replica"}}});

    miss({2, 3}, false);
    EXPECT_EQ(answered(), (Ports{1, 2}));
    miss({2}, true);
    EXPECT_EQ(answered(), (Ports{1, 3}));
}

}  // namespace
}  // namespace agent::connections
