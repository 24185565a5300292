#include "coord/server/feed_table.hpp"

#include "coord/server/fan_out.hpp"
#include "tests/support/recording_outlet.hpp"
#include "tests/support/tree_machine.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

struct FeedTableTest : testing::Test {
    struct Follower : Conversation {
        std::shared_ptr<Outlet> lend_outlet() override { return outlet; }
        std::shared_ptr<RecordingOutlet> outlet = std::make_shared<RecordingOutlet>();
    };
    static constexpr FeedId feed{1};

    FeedTableTest() { machine.create("/s"); }

    void open(Follower& follower, FeedScope scope, std::string_view root = "/s") {
        table.open(follower, {FollowRequest::Verb::open, feed, root, 2, scope});
    }
    // Returns the changes that `one` gets for a command. Checks that the same ones count as missed.
    std::string sent(const Outcome& outcome) {
        table.publish(outcome, machine.tree);
        table.end_turn();
        fan.begin_round();
        while (fan.serve_next()) {
        }
        const auto frames = one.outlet->frames();
        if (const auto* const opened = table.find(one, feed)) {
            const auto& event = outcome.events.front();
            EXPECT_EQ(event.path.starts_with(opened->root) && table.covers(*opened, event),
                      !frames.empty());
        }
        return frames.empty() ? "" : frames.at(0).substr(frames.at(0).find(' ') + 1);
    }

    Machine machine;
    Follower one;
    std::size_t published = 0;
    FanOutCounters counters;
    FanOut fan{{1'000'000, 1'000'000}, counters, {}};
    FeedTable table{{1, [this](std::size_t, fan_out::Orders orders) {
                         for (const auto& order : orders)
                             published += std::holds_alternative<fan_out::Publish>(order) ? 1U : 0U;
                         fan.take(std::move(orders));
                     }}};
};

TEST_F(FeedTableTest, a_feed_of_everything_has_the_values_down_to_its_depth) {
    open(one, FeedScope::everything);

    EXPECT_EQ(sent(machine.create("/s/a")), "put /s/a");
    EXPECT_EQ(sent(machine.create("/s/a/1", CreateMode::persistent, std::nullopt)), "put /s/a/1");
    EXPECT_EQ(sent(machine.set("/s/a/1", "x")), "put /s/a/1=x");
    EXPECT_EQ(sent(machine.create("/s/a/1/deep")), "");
    EXPECT_EQ(sent(machine.create("/t")), "");
    EXPECT_EQ(sent(machine.create("/s/e", CreateMode::ephemeral)), "put /s/e");
    EXPECT_EQ(sent(machine.close(alice)), "removed /s/e");
}

TEST_F(FeedTableTest, a_feed_of_chosen_children_has_only_the_names_of_the_others) {
    open(one, FeedScope::chosen_and_names);
    table.add(one, feed, "a");

    EXPECT_EQ(sent(machine.create("/s/a")), "named /s/a, put /s/a");
    EXPECT_EQ(sent(machine.create("/s/a/1")), "put /s/a/1");
    EXPECT_EQ(sent(machine.create("/s/ab", CreateMode::persistent, "value")), "named /s/ab");
    EXPECT_EQ(sent(machine.set("/s/ab", "x")), "");
    EXPECT_EQ(sent(machine.create("/s/ab/1")), "");
    table.drop(one, feed, "a");
    EXPECT_EQ(sent(machine.remove("/s/a/1")), "");
    EXPECT_EQ(sent(machine.remove("/s/a")), "unnamed /s/a");
}

TEST_F(FeedTableTest, the_top_of_the_tree_can_be_a_root) {
    open(one, FeedScope::chosen_and_names, "/");
    table.add(one, feed, "s");

    EXPECT_EQ(sent(machine.create("/s/a")), "put /s/a");
    EXPECT_EQ(sent(machine.create("/s/a/1")), "");
    EXPECT_EQ(sent(machine.create("/t")), "named /t");
}

TEST_F(FeedTableTest, a_multi_is_one_frame_with_the_last_state_of_each_znode) {
    open(one, FeedScope::everything);
    MultiBody multi;
    multi.create("/s/a").set("/s/a", "1").set("/s/a", "2").create("/s/b").remove("/s/b");

    EXPECT_EQ(sent(machine.apply(OpCode::multi, multi.done())), "put /s/a=2, removed /s/b");
    EXPECT_EQ(published, 2U);
}

TEST_F(FeedTableTest, a_change_is_one_order_however_many_follow_it) {
    std::vector<Follower> everybody(1000);
    for (auto& follower : everybody) {
        open(follower, FeedScope::chosen);
        table.add(follower, feed, "a");
    }

    sent(machine.create("/s/a"));
    sent(machine.create("/s/b"));

    EXPECT_EQ(published, 1U);
    for (auto& follower : everybody) EXPECT_EQ(follower.outlet->frames().size(), 1U);
}

TEST_F(FeedTableTest, output_is_passed_on_before_a_later_change) {
    open(one, FeedScope::everything);
    table.expect_output(one);
    one.out = RecordingOutlet::reply(5);

    table.publish(machine.create("/s/a"), machine.tree);
    table.expect_output(one);
    one.out = RecordingOutlet::reply(6);
    table.end_turn();

    EXPECT_EQ(one.outlet->frames(),
              (std::vector<std::string>{"reply 5", "3: put /s/a", "reply 6"}));
}

TEST_F(FeedTableTest, each_topic_counts_once_as_a_watch_until_its_follower_goes) {
    open(one, FeedScope::chosen_and_names);
    for (const auto* child : {"a", "b", "a"}) table.add(one, feed, child);
    table.drop(one, feed, "never");
    EXPECT_EQ(table.watch_count(), 4U);
    EXPECT_EQ(table.load_of(one).bytes, 12U);

    table.dismiss(one);

    EXPECT_EQ(sent(machine.create("/s/a")), "");
    EXPECT_EQ(table.watch_count() + table.follower_count() + published, 0U);
}

}  // namespace
}  // namespace coord
