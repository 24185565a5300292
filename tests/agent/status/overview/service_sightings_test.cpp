#include "agent/status/overview/service_sightings.hpp"

#include "tests/support/now_at.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

// The service web has one instance on the host a.
class ServiceSightingsTest : public testing::Test {
protected:
    ServiceSightingsTest() {
        auto step = support::publication(5);
        step.nodes = {{.after = host}};
        step.services = {{.after = web([](auto&) {})}};
        sightings.apply(step, support::now_at(1000));
    }

    template <class Edit>
    [[nodiscard]] std::shared_ptr<const catalog::ServiceView> web(Edit edit) const {
        auto view = *support::make_service("web", {{.node = host}});
        support::change_record(support::edit(view)->front(), [&](auto& record) {
            record.registered_ms = 500;
            edit(record);
        });
        return std::make_shared<const catalog::ServiceView>(view);
    }
    void remove(std::vector<coord::Change<catalog::NodeView>> nodes = {}) {
        auto step = support::publication(7);
        step.nodes = std::move(nodes);
        step.services = {support::gone_service("web")};
        sightings.apply(step, support::now_at(2000));
    }
    void report(std::int64_t registered_ms) {
        const expectations::HostFailures failures{"a", {{"web", {registered_ms, "failed"}}}};
        sightings.apply({.after = std::make_shared<const expectations::HostFailures>(failures)});
    }
    [[nodiscard]] bool is_lost() const {
        return !sightings.find_end("web", nullptr).value().loss.empty();
    }

    const std::shared_ptr<const catalog::NodeView> host = support::make_node("a", "10.0.0.1");
    ServiceSightings sightings;
};

TEST_F(ServiceSightingsTest, a_removal_from_a_living_host_is_a_deregistration) {
    remove();
    EXPECT_FALSE(is_lost());
    EXPECT_TRUE(sightings.living().empty());
}

TEST_F(ServiceSightingsTest, an_instance_is_lost_with_its_host) {
    remove({support::gone_node("a")});
    EXPECT_TRUE(is_lost());
    EXPECT_EQ(sightings.find_end("web", nullptr)->host, "a");
}

TEST_F(ServiceSightingsTest, an_instance_is_lost_when_its_agent_leaves) {
    NodeRecord leaving;
    leaving.leaving = true;
    remove({{host, support::make_node("a", "10.0.0.1", leaving)}});
    EXPECT_TRUE(is_lost());
}

TEST_F(ServiceSightingsTest, a_held_instance_is_lost_too) {
    auto step = support::publication(7);
    step.nodes = {support::gone_node("a")};
    step.services = {
        {.after = support::make_service("web", {{.node = host, .hold = catalog::Hold::last}})}};
    sightings.apply(step, support::now_at(2000));
    EXPECT_TRUE(is_lost());
}

TEST_F(ServiceSightingsTest, a_held_instance_is_lost_though_the_last_living_one_is_deregistered) {
    const support::Instance held{.node = support::make_node("b", ""), .hold = catalog::Hold::many};
    auto step = support::publication(7);
    step.services = {{.after = support::make_service("web", {{.node = host}, held})}};
    sightings.apply(step, support::now_at(2000));
    step.services = {{.after = support::make_service("web", {held})}};
    sightings.apply(step, support::now_at(3000));

    EXPECT_TRUE(is_lost());
}

TEST_F(ServiceSightingsTest, the_record_says_that_the_last_but_one_was_lost_until_another_comes) {
    const auto other = support::make_node("b", "10.0.0.2");
    expectations::Expectation record;
    const auto lost_on = [&](const std::vector<support::Instance>& instances, bool loses_b) {
        auto step = support::publication(7);
        step.nodes = {{.after = other}};
        if (loses_b) step.nodes = {support::gone_node("b")};
        const auto view = support::make_service("web", instances);
        step.services = {{.after = view}};
        sightings.apply(step, support::now_at(2000));
        const SeenService seen{.living = view.get(), .shrinking = sightings.find_shrinking("web")};
        Ages ages;
        record = review(record, seen, support::now_at(2000), ages).value();
        return record.lost_on;
    };

    EXPECT_EQ(lost_on({{.node = host}, {.node = other}}, false), "");
    EXPECT_EQ(lost_on({{.node = host}}, true), "b");
    EXPECT_EQ(lost_on({{.node = host}, {.node = other}}, false), "");
    EXPECT_EQ(lost_on({{.node = host}}, false), "") << "it was deregistered";
}

// Each instance that goes is lost with its host.
class LostInstancesTest : public ServiceSightingsTest {
protected:
    void publish(const std::vector<support::Instance>& instances) {
        auto step = support::publication(7);
        step.nodes = {support::gone_node("a"), support::gone_node("b")};
        const auto view = support::make_service("web", instances);
        step.services = {{.after = view}};
        sightings.apply(step, support::now_at(now_ms));
        SeenService seen{.living = instances.empty() ? nullptr : view.get()};
        seen.end = sightings.find_end("web", nullptr);
        seen.shrinking = sightings.find_shrinking("web");
        Ages ages;
        record = review(record, seen, support::now_at(now_ms), ages).value();
    }
    void pass(std::chrono::milliseconds time) { now_ms += time.count(); }
    void lose_both(std::chrono::minutes apart) {
        publish({{.node = host}, {.node = other}});
        if (apart.count() != 0) publish({{.node = other}});
        pass(apart);
        publish({});
    }

    const std::shared_ptr<const catalog::NodeView> other = support::make_node("b", "10.0.0.2");
    expectations::Expectation record;
    std::int64_t now_ms = 2000;
};

TEST_F(LostInstancesTest, if_one_of_two_returns_the_other_is_still_lost) {
    for (const int apart : {0, 1}) {
        for (const auto& back : {host, other}) {
            lose_both(std::chrono::minutes(apart));
            publish({{.node = back}});

            EXPECT_EQ(record.number_for_gate(now_ms), 2);
            EXPECT_EQ(record.lost_on, back == host ? "b" : "a");
        }
    }
}

TEST_F(LostInstancesTest, if_the_first_returns_the_second_counts_for_an_hour_from_its_own_loss) {
    lose_both(std::chrono::minutes(40));
    publish({{.node = host}});

    pass(std::chrono::minutes(59));
    publish({{.node = host}});
    EXPECT_EQ(record.number_for_gate(now_ms), 2);
    pass(std::chrono::minutes(1));
    publish({{.node = host}});
    EXPECT_EQ(record.number_for_gate(now_ms), 0);
}

TEST_F(LostInstancesTest, a_loss_that_has_ceased_to_count_is_not_renewed) {
    lose_both(std::chrono::hours(2));
    publish({{.node = host}});

    EXPECT_EQ(record.number_for_gate(now_ms), 0);
}

TEST_F(LostInstancesTest, none_is_lost_if_two_return_at_once_on_any_hosts) {
    lose_both(std::chrono::minutes(1));
    publish({{.node = other}, {.node = support::make_node("c", "10.0.0.3")}});

    EXPECT_EQ(record.number_for_gate(now_ms), 0);
}

TEST_F(LostInstancesTest, a_loss_still_counts_if_the_survivor_returns_without_a_record) {
    lose_both(std::chrono::minutes(1));
    record = {};
    publish({{.node = other}});

    EXPECT_EQ(record.number_for_gate(now_ms), 2);
    EXPECT_EQ(record.lost_on, "a");
}

TEST_F(ServiceSightingsTest, a_failure_may_be_reported_before) {
    report(500);
    remove();
    EXPECT_TRUE(is_lost());
}

TEST_F(ServiceSightingsTest, a_failure_may_be_reported_later_but_not_that_of_an_earlier_instance) {
    report(499);
    remove();
    report(499);
    EXPECT_FALSE(is_lost());
    report(500);
    EXPECT_TRUE(is_lost());
}

TEST_F(ServiceSightingsTest, the_failure_of_a_successor_counts) {
    report(1500);
    remove();
    EXPECT_TRUE(is_lost());
}

TEST_F(ServiceSightingsTest, an_old_failure_of_another_instance_does_not_count) {
    report(600);
    auto step = support::publication(7);
    step.services = {support::gone_service("web")};
    sightings.apply(step, support::now_at(3'600'000));
    report(600);
    EXPECT_FALSE(is_lost());
}

TEST_F(ServiceSightingsTest, an_instance_from_dns_is_lost_only_with_its_lease) {
    for (const std::int64_t expires_ms : {0, 1500, 60'000}) {
        auto step = support::publication(6);
        step.services = {{.after = web([&](auto& record) {
                              record.external = true;
                              record.dns = DnsOrigin{"key", expires_ms};
                          })}};
        sightings.apply(step, support::now_at(1000));
        remove();
        EXPECT_EQ(is_lost(), expires_ms == 1500);
    }
}

TEST_F(ServiceSightingsTest, an_end_is_news_until_a_later_record_has_it) {
    remove();
    expectations::StoredExpectation stored{"web", {.ended_ms = 900}, 0, 6};
    EXPECT_TRUE(sightings.find_end("web", &stored));
    stored.written_at = 8;
    EXPECT_FALSE(sightings.find_end("web", &stored));
}

TEST_F(ServiceSightingsTest, an_end_that_nobody_saw_is_a_loss_if_the_host_was_away) {
    const auto is_loss = [this](const std::string& on, std::int64_t written_at) {
        return !sightings.infer_end({"db", {.host = on}, 0, written_at}, support::now_at(2000))
                    .loss.empty();
    };
    auto again = *host;
    again.create_index = CatalogIndex{10};
    auto step = support::publication(10);
    step.nodes = {{host, std::make_shared<const catalog::NodeView>(again)}};
    sightings.apply(step, support::now_at(2000));

    EXPECT_TRUE(is_loss("b", 20));
    EXPECT_TRUE(is_loss("a", 9));
    EXPECT_FALSE(is_loss("a", 11));
    EXPECT_FALSE(is_loss("", 9));
}

}  // namespace
}  // namespace agent::overview
