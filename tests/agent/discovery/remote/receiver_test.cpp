#include "agent/discovery/remote/receiver.hpp"

#include "tests/support/remote_instances.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace agent::remote {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class ReceiverTest : public testing::Test {
protected:
    static Copy copy_of(const std::string& id, const std::string& address = "192.0.2.1") {
        return {key_of("web", id, "host1"),
                support::remote_znode({.site = "east", .id = id, .address = address}).data};
    }
    Receiver make() {
        stored.take_changed();
        return {{"east", {"10.0.0.1"}, [this] { return room; }}, stored.services()};
    }
    // Returns "+1" for a created instance, "=1" for a changed one and "-1" for a removed one.
    static std::vector<std::string> write(Receiver& receiver) {
        std::vector<std::string> writes;
        for (const auto& one : receiver.next_batch())
            writes.push_back("+=-"[static_cast<int>(one.kind)] +
                             catalog::parse_remote_path(one.path).value().id);
        receiver.written();
        return writes;
    }
    static Frame complete_with(std::vector<Copy> copies) {
        return {.number = 1, .put = std::move(copies), .complete = std::vector<std::uint32_t>{0}};
    }

    catalog::RemoteTree stored;
    std::size_t room = 100;
};

TEST_F(ReceiverTest, removes_nothing_before_the_complete_list) {
    for (const auto* id : {"1", "2"}) stored.put(support::remote_znode({"east", id}));
    stored.put(support::remote_znode({"north", "3"}));
    auto receiver = make();

    EXPECT_FALSE(
        receiver.take({.number = 1, .put = {copy_of("1", "192.0.2.2"), copy_of("4")}}).failed());
    EXPECT_EQ(receiver.stored(), 0);
    EXPECT_THAT(write(receiver), ElementsAre("=1", "+4"));
    EXPECT_EQ(receiver.stored(), 1);

    auto last = complete_with({copy_of("4")});
    last.number = 2;
    EXPECT_FALSE(receiver.take(last).failed());
    EXPECT_FALSE(receiver.is_compared());
    EXPECT_THAT(write(receiver), ElementsAre("-2"));
    EXPECT_TRUE(receiver.is_compared());
    EXPECT_TRUE(receiver.take(last).failed());
}

TEST_F(ReceiverTest, holds_what_a_far_shorter_list_lacks_unless_it_is_no_longer_exported) {
    for (const std::string id : {"1", "2", "3"})
        stored.put(support::remote_znode({.site = "east", .id = id, .address = "192.0.2." + id}));
    stored.take_changed();
    const ReceiverOptions options{"east", {}, [this] { return room; }, config::GuardConfig()};
    auto list = complete_with({copy_of("4", "192.0.2.3")});

    list.exports = {{"db"}};
    Receiver unexported(options, stored.services());
    EXPECT_FALSE(unexported.take(list).failed());
    EXPECT_THAT(write(unexported), ElementsAre("+4", "-1", "-2", "-3"));

    list.exports = {{"w*"}};
    Receiver receiver(options, stored.services());
    EXPECT_FALSE(receiver.take(list).failed());
    EXPECT_THAT(write(receiver), ElementsAre("+4", "-3")) << "another instance has its address";
    for (catalog::Guard::TimePoint now; now.time_since_epoch() < std::chrono::seconds(9);
         now += std::chrono::seconds(1))
        for (const auto& probe : receiver.guard().take_due(now))
            receiver.guard().report(probe, probe.to.host == "192.0.2.1", now);
    receiver.remove_released();
    EXPECT_THAT(write(receiver), ElementsAre("-2"));

    EXPECT_FALSE(receiver.take({.number = 2, .put = {copy_of("1")}}).failed());
    EXPECT_FALSE(receiver.guard().is_holding());
    EXPECT_EQ(receiver.size(), 2);
}

TEST_F(ReceiverTest, leaves_out_addresses_that_lead_to_this_site) {
    auto receiver = make();
    std::vector<Copy> copies;
    for (const auto* address : {"127.0.0.2",
                                "::1",
                                "::ffff:127.0.0.1",
                                "0.0.0.0",
                                "169.254.1.1",
                                "fe80::1",
                                "224.0.0.1",
                                "LocalHost",
                                "a.localhost.",
                                "10.0.0.1",
                                "::ffff:10.0.0.1",
                                "",
                                "a b"})
        copies.push_back(copy_of(std::to_string(copies.size()), address));

    EXPECT_FALSE(receiver.take(complete_with(copies)).failed());

    EXPECT_THAT(write(receiver), IsEmpty());
    EXPECT_EQ(receiver.left_out(), copies.size());
    EXPECT_THAT(receiver.left_out_why(), testing::StartsWith("web/"));
}

TEST_F(ReceiverTest, leaves_out_nonsense_and_takes_it_when_it_is_mended) {
    auto receiver = make();
    const auto good = copy_of("1").content;

    EXPECT_FALSE(receiver
                     .take(complete_with({{"../../services/web/1@host1", good},
                                          {"consul/1@host1", good},
                                          {"web/" + std::string(2000, 'x') + "@host1", good},
                                          {"web/2@host1", good + std::string(200'000, ' ')},
                                          {"web/1@host1", "{"}}))
                     .failed());
    EXPECT_THAT(write(receiver), IsEmpty());
    EXPECT_EQ(receiver.left_out(), 5U);

    EXPECT_FALSE(
        receiver.take({.number = 2, .put = {copy_of("1")}, .remove = {"web/2@host1"}}).failed());
    EXPECT_THAT(write(receiver), ElementsAre("+1"));
    EXPECT_EQ(receiver.left_out(), 3U);
}

TEST_F(ReceiverTest, wants_a_new_link_for_new_room_and_for_a_new_host_with_a_remote_address) {
    room = 1;
    auto receiver = make();
    EXPECT_FALSE(receiver.take(complete_with({copy_of("1"), copy_of("2")})).failed());
    EXPECT_THAT(write(receiver), ElementsAre("+1"));
    EXPECT_FALSE(receiver.is_outdated());

    room = 2;
    EXPECT_TRUE(receiver.is_outdated());
    room = 1;
    receiver.add_own_host("192.0.2.7");
    EXPECT_FALSE(receiver.is_outdated());
    receiver.add_own_host("192.0.2.1");
    EXPECT_TRUE(receiver.is_outdated());
}

TEST_F(ReceiverTest, checks_the_address_of_the_node_if_dns_would_answer_with_it) {
    auto receiver = make();
    const auto named = [](const std::string& id, const std::string& address) {
        auto copy = copy_of(id, "127.0.0.1");
        copy.content.insert(1, R"("serviceAddress":")" + address + "\",");
        return copy;
    };

    EXPECT_FALSE(receiver
                     .take(complete_with(
                         {named("1", "host1.node.roster.internal"), named("2", "db.example")}))
                     .failed());

    EXPECT_THAT(write(receiver), ElementsAre("+2"));
}

TEST_F(ReceiverTest, a_full_store_lets_removals_and_failures_pass) {
    for (const auto* id : {"gone", "ill", "moved"}) stored.put(support::remote_znode({"east", id}));
    auto receiver = make();
    auto ill = copy_of("ill");
    ill.content = support::remote_znode({"east", "ill", "web", Health::critical}).data;
    EXPECT_FALSE(receiver.take(complete_with({copy_of("new"), ill, copy_of("moved", "192.0.2.2")}))
                     .failed());
    receiver.next_batch();
    EXPECT_FALSE(receiver.take({.number = 2, .put = {copy_of("new", "192.0.2.3")}}).failed());

    EXPECT_TRUE(receiver.refused());
    EXPECT_EQ(receiver.next_batch().size(), 3U) << "without the new one";
    EXPECT_TRUE(receiver.refused());
    EXPECT_FALSE(receiver.refused());
    EXPECT_THAT(write(receiver), ElementsAre("-ill", "-gone"));
    EXPECT_THAT(write(receiver), IsEmpty());
    EXPECT_EQ(receiver.stored(), 2);
    EXPECT_FALSE(receiver.is_outdated());

    receiver.try_refused();
    EXPECT_THAT(receiver.next_batch().at(0).content, testing::HasSubstr("192.0.2.3"));
    receiver.written();
    EXPECT_TRUE(receiver.is_outdated());
}

TEST_F(ReceiverTest, refuses_a_site_that_does_not_wait_for_it) {
    auto receiver = make();
    bool has_failed = false;

    for (std::int64_t number = 1; !has_failed && number < 1'000'000; ++number)
        has_failed = receiver.take({.number = number}).failed();

    EXPECT_TRUE(has_failed);
}

}  // namespace
}  // namespace agent::remote
