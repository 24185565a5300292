#include "agent/fleet/jobs/inbox.hpp"

#include "tests/agent/fleet/jobs/order_rig.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

class OrderInbox : public OrderRig {
protected:
    Inbox& start_inbox(std::vector<Offer> offers = {{.name = "restart"}}) {
        auto& inbox = inboxes.emplace_back(
            connect(), InboxOptions{"a", [] { return true; }, [this] { return why_off; }});
        inbox.add("command", performer);
        inbox.offer("command", std::move(offers));
        inbox.start();
        return inbox;
    }

    std::string why_off;
    std::list<Inbox> inboxes;
};

TEST_F(OrderInbox, offers_claims_performs_and_reports) {
    const auto& inbox = start_inbox();
    ASSERT_TRUE(await([&] { return read(offers_path("a")) == offering_restart(); }));

    create(turn_path("a", 1), encode(given));

    ASSERT_TRUE(await([&] { return !performer.performed.empty(); }));
    EXPECT_EQ(turn_of("a").state, TurnState::running);
    EXPECT_TRUE(inbox.is_performing(1));
    performer.finish();
    EXPECT_TRUE(await_state("a", TurnState::done));
    EXPECT_TRUE(await([&] { return !inbox.is_performing(1); }));
    EXPECT_EQ(performer.performed.size() + performer.resumed.size(), 1U);
}

TEST_F(OrderInbox, the_next_process_resumes_and_does_not_begin_again) {
    create(turn_path("a", 1), encode(given));
    auto& first = start_inbox();
    ASSERT_TRUE(await([&] { return !performer.performed.empty(); }));
    performer.performed[0]->turn.memo["boot"] = "7";
    ASSERT_TRUE(run(performer.performed[0]->commit()));
    first.stop();

    start_inbox();

    ASSERT_TRUE(await([&] { return !performer.resumed.empty(); }));
    EXPECT_EQ(performer.resumed[0]->turn.memo["boot"], "7");
    performer.finish();
    EXPECT_TRUE(await_state("a", TurnState::done));
    EXPECT_EQ(performer.performed.size(), 1U);
}

TEST_F(OrderInbox, a_performer_learns_of_a_cancellation) {
    create(turn_path("a", 1), encode(given));
    start_inbox();
    ASSERT_TRUE(await([&] { return !performer.performed.empty(); }));
    auto turn = turn_of("a");
    turn.is_cancelled = true;

    put(turn_path("a", 1), encode(turn));

    EXPECT_TRUE(await([&] { return performer.performed[0]->turn.is_cancelled; }));
}

TEST_F(OrderInbox, refuses_what_it_does_not_offer_and_everything_while_orders_are_off) {
    auto other = given;
    other.name = "format-disk";
    create(turn_path("a", 1), encode(other));
    start_inbox();
    EXPECT_TRUE(await_state("a", TurnState::refused));

    why_off = "off";
    create(turn_path("a", 2), encode(given));

    EXPECT_TRUE(await_state("a", TurnState::refused, 2));
    EXPECT_TRUE(performer.performed.empty());
}

TEST_F(OrderInbox, takes_back_what_an_earlier_process_has_offered) {
    put(offers_path("a"), offering_restart());

    start_inbox({});

    EXPECT_TRUE(await([&] { return read(offers_path("a")) == "{}"; }));
}

}  // namespace
}  // namespace agent::jobs
