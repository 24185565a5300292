#include "agent/fleet/jobs/planner.hpp"

#include "tests/agent/fleet/jobs/model_tree.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

using std::chrono::seconds;

class OrderPlanner : public testing::Test {
protected:
    void place(const Order& order, Number number = 1) {
        for (const auto& host : order.hosts) tree.put(offers_path(host), offering_restart());
        tree.put(order_path(number), encode(order));
    }
    std::vector<Transaction> plan() {
        for (; told < tree.history.size(); ++told) tree.tell(ledger, told);
        const auto find = [this](const auto& host) {
            return presence.contains(host) ? presence[host] : Presence::there;
        };
        return planner.plan(
            {ledger, find, now, tree.now_ms, [](const auto& host) { return host == "forgotten"; }});
    }
    // Returns the state of each host of the first order: "done ordered waiting".
    std::string settle() {
        for (auto next = plan(); !next.empty(); next = plan())
            for (const auto& ops : next) EXPECT_TRUE(tree.commit(ops));
        std::string states;
        if (const auto* job = ledger.find(1))
            for (const auto& host : job->order->value.hosts)
                (states += states.empty() ? "" : " ") += word(job->state_of(host));
        return states;
    }
    void report(const std::string& host, TurnState state, bool is_down = false) {
        auto turn = tree.turn(host, 1).value();
        turn.state = state;
        turn.is_down = is_down;
        tree.put(turn_path(host, 1), encode(turn));
    }
    void cancel() {
        auto order = tree.order(1);
        order.cancelled_by = "root";
        tree.put(order_path(1), encode(order));
    }
    Order in_two_steps(std::uint32_t batch) {
        auto order = order_for({"a", "b"}, batch);
        order.steps = {"stage", "activate"};
        order.decision = {{"/version", "7"}};
        tree.put("/version", "6");
        return order;
    }

    ModelTree tree;
    Ledger ledger;
    std::size_t told = 0;
    Planner planner{5, tree.now_ms};
    std::map<std::string, Presence> presence;
    std::chrono::steady_clock::time_point now;
};

TEST_F(OrderPlanner, a_host_begins_when_another_has_ended) {
    place(order_for({"a", "b", "c"}, 2));
    EXPECT_EQ(settle(), "ordered ordered waiting");

    report("a", TurnState::recovering);
    EXPECT_EQ(settle(), "recovering ordered waiting");
    report("a", TurnState::done);
    EXPECT_EQ(settle(), "done ordered ordered");
    report("b", TurnState::done);
    report("c", TurnState::done);
    settle();

    EXPECT_EQ(tree.order(1).state, OrderState::done);
}

TEST_F(OrderPlanner, a_failure_stops_the_rest_only_if_the_order_says_so) {
    auto order = order_for({"a", "b", "c"}, 1);
    place(order);
    settle();
    report("a", TurnState::failed);
    EXPECT_EQ(settle(), "failed ordered waiting");

    order.stops_on_failure = true;
    place(order);

    EXPECT_EQ(settle(), "failed skipped skipped");
    EXPECT_EQ(tree.order(1).state, OrderState::failed);
}

TEST_F(OrderPlanner, a_host_whose_services_stay_down_keeps_its_place_in_the_batch) {
    place(order_for({"a", "b", "c", "d"}, 2));
    settle();

    report("a", TurnState::failed, true);
    EXPECT_EQ(settle(), "failed ordered waiting waiting");
    report("b", TurnState::unknown);

    EXPECT_EQ(settle(), "failed unknown skipped skipped");
}

TEST_F(OrderPlanner, the_hosts_of_a_small_service_do_not_act_together) {
    auto order = order_for({"a", "b", "c"}, 2);
    order.groups = {{0, 1}};
    place(order);
    EXPECT_EQ(settle(), "ordered waiting ordered");

    report("a", TurnState::failed, true);
    report("c", TurnState::done);

    EXPECT_EQ(settle(), "failed skipped done");
}

TEST_F(OrderPlanner, hosts_that_cannot_act_say_so_in_their_states) {
    place(order_for({"a", "b", "c"}));
    tree.commit({coord::RemoveOp{offers_path("c")}});
    presence = {{"a", Presence::away}, {"b", Presence::earlier_release}};

    EXPECT_EQ(settle(), "lost refused refused");
    EXPECT_EQ(tree.order(1).state, OrderState::failed);
}

TEST_F(OrderPlanner, silence_before_the_claim_is_lost_and_after_it_unknown) {
    place(order_for({"a", "b", "c", "d"}));
    settle();
    for (const auto* host : {"b", "c", "d"}) report(host, TurnState::running);
    auto rebooting = tree.turn("c", 1).value();
    rebooting.patience_ms = 60'000;
    tree.put(turn_path("c", 1), encode(rebooting));
    presence = {{"b", Presence::away}, {"c", Presence::away}};
    EXPECT_EQ(settle(), "ordered running running running");

    now += claim_patience;
    EXPECT_EQ(settle(), "lost unknown running running");
    now += seconds(60);
    EXPECT_EQ(settle(), "lost unknown unknown running");
}

TEST_F(OrderPlanner, a_claim_wins_over_a_later_withdrawal) {
    place(order_for({"a"}));
    settle();
    cancel();
    const auto withdrawal = plan();

    report("a", TurnState::running);

    EXPECT_FALSE(tree.commit(withdrawal.at(0)));
    EXPECT_EQ(settle(), "running");
    EXPECT_TRUE(tree.turn("a", 1)->is_cancelled);
    report("a", TurnState::cancelled);
    settle();
    EXPECT_EQ(tree.order(1).state, OrderState::cancelled);
}

TEST_F(OrderPlanner, no_turn_is_given_after_a_cancellation) {
    place(order_for({"a"}));
    const auto giving = plan();

    cancel();

    EXPECT_FALSE(tree.commit(giving.at(0)));
    EXPECT_EQ(settle(), "skipped");
}

TEST_F(OrderPlanner, the_last_step_begins_with_the_decision_when_all_have_agreed) {
    place(in_two_steps(1));
    EXPECT_EQ(settle(), "ordered ordered");
    report("a", TurnState::done);
    settle();
    EXPECT_EQ(tree.znodes["/version"].data, "6");

    report("b", TurnState::done);
    EXPECT_EQ(settle(), "ordered waiting");
    EXPECT_EQ(tree.turn("a", 1)->step, "activate");
    EXPECT_EQ(tree.znodes["/version"].data, "7");
}

TEST_F(OrderPlanner, one_no_ends_a_vote) {
    place(in_two_steps(0));
    settle();

    report("b", TurnState::refused);

    EXPECT_EQ(settle(), "skipped refused");
    EXPECT_EQ(tree.znodes["/version"].stat.version, 0);
}

TEST_F(OrderPlanner, an_order_from_long_before_the_master_is_not_continued) {
    place(order_for({"a"}));

    planner = Planner(6, tree.now_ms + 601'000);

    EXPECT_EQ(settle(), "skipped");
}

TEST_F(OrderPlanner, the_offers_of_a_forgotten_host_go_after_an_hour) {
    for (const auto* host : {"a", "forgotten"}) tree.put(offers_path(host), offering_restart());
    settle();
    EXPECT_EQ(ledger.offers().size(), 2U);

    now += sweep_every;
    settle();

    EXPECT_EQ(ledger.offers().size(), 1U);
    EXPECT_TRUE(ledger.offers().contains("a"));
}

TEST_F(OrderPlanner, old_orders_go_with_their_turns_but_the_newest_stays) {
    presence = {{"a", Presence::away}};
    for (Number number = 1; number <= orders_kept + 2; ++number) place(order_for({"a"}), number);
    settle();
    EXPECT_EQ(ledger.jobs().begin()->first, 3U);

    tree.now_ms += std::chrono::milliseconds(order_kept_for).count() + 1;
    settle();

    EXPECT_EQ(tree.znodes.size(), 3U);  // the host's folder, one order and one turn
    EXPECT_NE(ledger.find(orders_kept + 2), nullptr);
}

}  // namespace
}  // namespace agent::jobs
