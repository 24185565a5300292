#include "agent/status/overview/service_book.hpp"

#include "tests/support/now_at.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

class ServiceBook : public testing::Test {
protected:
    struct On {
        std::string host;
        std::optional<std::uint16_t> expect = {};
        Health health = Health::passing;
        bool ephemeral = false;
        std::string user = {};
    };

    // Reviews the service with these instances, registered now.
    void see(const std::vector<On>& instances) {
        view = std::make_shared<catalog::ServiceView>();
        for (const auto& on : instances) {
            InstanceRecord one;
            one.node = on.host;
            one.service.expect = on.expect;
            one.service.ephemeral = on.ephemeral;
            one.service.registered_by = on.user;
            one.registered_ms = now_ms;
            catalog::InstanceView instance(PackedRecord(one), created, {}, now_ms);
            instance.changed_at = support::coarse_at(now_ms);
            support::set_health(instance, on.health);
            support::edit(*view)->push_back(instance);
        }
        wait({});
    }
    void end(const std::string& loss) {
        const SeenService seen{.end = ServiceEnd{std::exchange(view, {}), now(), 1, "a", loss},
                               .sink = sink};
        record = review(record.value_or(blank), seen, now(), ages);
    }
    void wait(std::chrono::milliseconds time) {
        now_ms += time.count();
        record = review(record.value_or(blank), {.living = view.get(), .sink = sink}, now(), ages);
    }
    void command(std::uint16_t number) {
        record = record.value_or(blank);
        record->commanded = number;
        wait({});
    }
    [[nodiscard]] Now now() const { return support::now_at(now_ms, clock_step); }
    [[nodiscard]] std::string state() const {
        if (!record) return "forgotten";
        if (record->ended_ms == 0) return "here";
        if (!record->is_missed()) return "gone";
        return record->is_notice() ? "notice" : "missed";
    }

    const expectations::Expectation blank{};
    const std::chrono::milliseconds over_72_hours = missed_services_kept + std::chrono::minutes(1);
    std::int64_t now_ms = 1'000'000;
    std::chrono::milliseconds clock_step{0};
    Ages ages;
    CatalogIndex created{};  // of the instances that see() registers
    std::shared_ptr<catalog::ServiceView> view;
    std::string sink;
    std::optional<expectations::Expectation> record;
};

TEST_F(ServiceBook, the_loss_of_an_ephemeral_service_is_a_notice_unless_it_has_a_number) {
    see({{.host = "a", .ephemeral = true}});
    wait(established_after);
    end("nothing listened on its port 80");
    EXPECT_EQ(state(), "notice");
    command(1);
    EXPECT_EQ(state(), "missed");
}

TEST_F(ServiceBook, a_service_becomes_established_although_the_clock_steps_back) {
    for (const auto health : {Health::critical, Health::passing}) {
        wait(std::chrono::hours(2));
        see({{.host = "a", .health = health}});
        clock_step -= support::one_day;
        wait(established_after);
        end("its host was lost");
        EXPECT_EQ(state(), health == Health::passing ? "missed" : "notice");
    }
}

TEST_F(ServiceBook, a_step_forward_neither_establishes_a_service_nor_forgets_it) {
    see({{"a"}});
    clock_step = support::one_day;
    wait({});
    end("its host was lost");
    EXPECT_EQ(state(), "notice");

    clock_step += support::one_day;
    wait(missed_services_kept);
    EXPECT_EQ(state(), "notice");
}

TEST_F(ServiceBook, the_gate_counts_a_lost_instance_for_an_hour_whatever_the_clock_does) {
    see({{"a"}});
    record->lost_ms = now_ms;
    wait({});

    clock_step = support::one_day;
    wait(std::chrono::minutes(59));
    EXPECT_EQ(record->number_for_gate(now().day_ms), 2);
    clock_step = -support::one_day;
    wait(std::chrono::minutes(1));
    EXPECT_EQ(record->number_for_gate(now().day_ms), 0);
}

TEST_F(ServiceBook, a_lost_service_is_missed_for_72_hours) {
    see({{"a"}});
    wait(established_after);
    end("its host was lost");
    EXPECT_EQ(state(), "missed");
    wait(missed_services_kept);
    EXPECT_EQ(state(), "missed");
    wait(std::chrono::minutes(1));
    EXPECT_EQ(state(), "forgotten");
}

TEST_F(ServiceBook, short_lives_are_notices_and_do_not_add_up) {
    for (int life = 0; life < 3; ++life) {
        see({{"a"}});
        EXPECT_EQ(state(), "here");
        wait(std::chrono::minutes(9));
        end("its program ended with exit code 1");
        EXPECT_EQ(state(), "notice");
    }
}

TEST_F(ServiceBook, a_service_that_never_worked_has_not_lived) {
    see({{"a", {}, Health::critical}});
    wait(std::chrono::hours(1));
    end("a check stayed critical");
    EXPECT_EQ(state(), "notice");
}

TEST_F(ServiceBook, a_deregistered_service_is_forgotten_but_keeps_its_age_over_a_restart) {
    see({{"a"}});
    end("");
    EXPECT_EQ(state(), "forgotten");

    see({{"a"}});
    wait(established_after);
    end("");
    EXPECT_EQ(state(), "gone");
    see({{"a"}});
    end("its program ended with exit code 1");
    EXPECT_EQ(state(), "missed");

    see({{"a"}});
    end("");
    wait(established_after + std::chrono::minutes(1));
    EXPECT_EQ(state(), "forgotten");
}

TEST_F(ServiceBook, zero_lasts_until_the_service_is_back) {
    see({{"a", 2}});
    command(0);
    end("its host was lost");
    EXPECT_EQ(state(), "gone");
    see({{"a", 2}});
    EXPECT_EQ(record->number(), 2);
}

TEST_F(ServiceBook, zero_ends_after_an_absence_that_the_record_does_not_know) {
    created = CatalogIndex{10};
    see({{"a", 3}});
    const auto zero = expectations::with_command(record.value(), 0, "").value();
    const auto number_if_said_at = [&](std::int64_t at, SeenService seen) {
        seen.record_written_at = at;
        return review(zero, seen, now(), ages).value().number();
    };
    const SeenService back{.living = view.get()};
    const SeenService lost_again{.end = ServiceEnd{view, now(), 12, "a", "crash"}};

    EXPECT_EQ(number_if_said_at(9, back), 3);
    EXPECT_EQ(number_if_said_at(9, lost_again), 3);
    EXPECT_EQ(number_if_said_at(11, back), 0);
    EXPECT_EQ(number_if_said_at(11, lost_again), 0);
}

TEST_F(ServiceBook, a_user_ends_their_declared_number_with_a_command) {
    const On own{.host = "a", .expect = 2, .user = "1000"};
    see({own});
    record = expectations::with_command(record.value(), 0, "1000@a");
    ASSERT_TRUE(record);
    end("");
    EXPECT_EQ(state(), "gone");

    see({own});
    EXPECT_EQ(record->number(), 2);
    end("");
    record = expectations::with_command(record.value(), 0, "1000@a");
    wait({});
    EXPECT_EQ(state(), "gone");
    sink = "edge";
    wait({});
    EXPECT_EQ(state(), "missed");
    EXPECT_FALSE(record->commanded);
}

TEST_F(ServiceBook, a_user_cannot_silence_another_by_declaring_a_number_first) {
    const On own{.host = "a", .expect = 2, .user = "1000"};
    see({own});
    record = expectations::with_command(record.value(), 0, "1000@a");
    see({own, {"b"}});
    EXPECT_FALSE(record->commanded);
    EXPECT_FALSE(expectations::with_command(record.value(), 0, "1000@a"));
    see({{"b"}});
    end("its host was lost");
    EXPECT_FALSE(expectations::with_command(record.value(), 0, "1000@a"));
}

TEST_F(ServiceBook, the_number_of_a_command_never_ends) {
    command(3);
    wait(over_72_hours);
    EXPECT_EQ(state(), "missed");
    command(0);
    EXPECT_EQ(state(), "forgotten");
}

TEST_F(ServiceBook, a_declared_number_outlasts_its_host_but_not_its_definition) {
    see({{"a", 2}, {"b", 3}, {"c"}});
    EXPECT_EQ(record->number(), 3);
    EXPECT_EQ(record->short_ms, 0);
    see({{"c"}});
    EXPECT_EQ(record->number(), 3);
    EXPECT_EQ(record->short_ms, now_ms);
    see({{"b"}, {"c"}});
    EXPECT_EQ(record->number(), std::nullopt);

    see({{"a", 1}});
    end("");
    EXPECT_EQ(state(), "missed");
    wait(over_72_hours);
    EXPECT_EQ(state(), "forgotten");
}

TEST_F(ServiceBook, a_definition_lowers_only_the_number_of_its_own_user) {
    for (const auto* author : {"", "1001"}) {
        see({{.host = "a", .expect = 3, .user = author}});
        end("its host was lost");
        for (const auto number : std::vector<std::optional<std::uint16_t>>{0, 1, {}, 3, 2}) {
            see({{.host = "a", .expect = number, .user = "1000"}});
            EXPECT_EQ(record->number(), 3);
        }
        see({{.host = "a", .expect = 4, .user = "1000"}});
        see({{.host = "a", .expect = 0, .user = "1000"}});
        end("");
        EXPECT_EQ(record->number(), 4);
        see({{.host = "b", .expect = 2, .user = author}});
        EXPECT_EQ(record->number(), 2);
        see({{"b"}});
        EXPECT_EQ(record->number(), std::nullopt);
    }
}

TEST_F(ServiceBook, any_user_lowers_a_number_without_an_author_until_root_raises_it) {
    const expectations::Expectation old{.declared = 3, .declared_on = "a"};
    record = old;
    see({{"a", 3}});
    see({{.host = "a", .expect = 2, .user = "1000"}});
    see({{.host = "a", .expect = 1, .user = "1001"}});
    EXPECT_EQ(record->number(), 2);

    record = old;
    see({{"a", 4}});
    see({{.host = "a", .expect = 2, .user = "1000"}});
    EXPECT_EQ(record->number(), 4);
}

TEST_F(ServiceBook, a_smaller_number_of_root_takes_the_right_to_lower_from_a_user) {
    see({{.host = "a", .expect = 5, .user = "1000"}});
    see({{.host = "a", .expect = 5, .user = "1000"}, {"b", 3}});
    see({{.host = "a", .expect = 0, .user = "1000"}});
    EXPECT_EQ(record->number(), 5);
}

TEST_F(ServiceBook, a_users_zero_counts_only_for_a_service_without_others_and_without_a_sink) {
    const On zero{.host = "a", .expect = 0, .user = "1000"};
    see({zero});
    EXPECT_EQ(record->number(), 0);
    see({zero, {"b"}});
    EXPECT_EQ(record->number(), std::nullopt);
    see({zero});
    see({{"b"}});
    EXPECT_EQ(record->number(), std::nullopt);

    sink = "edge";
    see({zero});
    end("");
    EXPECT_EQ(state(), "missed");
}

TEST_F(ServiceBook, a_znode_that_everybody_may_write_lowers_no_number) {
    see({{"a", 3}});
    auto forged = view->instances.front().record.unpack();
    forged.service.expect = 0;
    support::edit(*view)->front().record = PackedRecord(forged, "any-name");
    wait({});
    EXPECT_EQ(record->number(), 3);
}

TEST_F(ServiceBook, a_sink_misses_its_service_once) {
    sink = "edge";
    see({{"a"}});
    end("");
    EXPECT_EQ(state(), "missed");
    wait(over_72_hours);
    wait(over_72_hours);
    EXPECT_EQ(state(), "gone");
    sink.clear();
    wait({});
    EXPECT_EQ(state(), "forgotten");
}

TEST(NeedsReview, if_instances_come_or_expect_another_number_but_not_for_their_health) {
    const auto node = support::make_node("host1", "10.0.0.1");
    const auto one = support::make_service("web", {{.node = node}});
    auto expecting = std::make_shared<catalog::ServiceView>(*one);
    support::change_record(support::edit(*expecting)->front(),
                           [](auto& record) { record.service.expect = 3; });
    auto again = std::make_shared<catalog::ServiceView>(*one);
    support::edit(*again)->front().create_index = CatalogIndex{987'654};

    EXPECT_TRUE(needs_review({one, expecting}));
    EXPECT_TRUE(needs_review({one, again}));
    EXPECT_TRUE(needs_review({one, support::make_service("web", {{node}, {node}})}));
    EXPECT_FALSE(needs_review(
        {one, support::make_service("web", {{.node = node, .health = Health::critical}})}));
}

}  // namespace
}  // namespace agent::overview
