#include "agent/discovery/remote/conversation.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::remote {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

// The east exports, and the west receives.
class ConversationTest : public testing::Test {
protected:
    static std::shared_ptr<const catalog::ServiceView> service_of(int number, std::uint16_t port) {
        const auto node = support::make_node("host1", "192.0.2.1");
        return support::make_service("web" + std::to_string(number), {{node, "", port}});
    }
    void link() {
        const auto room = [] { return sites::remote_instances_max; };
        east.emplace(Exporter("east", {}, services), Receiver({"west", {}, room}, {}), now);
        west.emplace(Exporter("west", {}, {}), Receiver({"east", {}, room}, tree.services()), now);
        bytes = writes = 0;
    }
    void send(Conversation& from, Conversation& to) {
        do {
            const auto frame = from.next_frame(now);
            if (frame) to.receive(*frame, now + 40ms);
            bytes += frame.value_or("").size();
        } while (from.has_work());
        now += 40ms;
    }
    void store() {
        for (const auto& write : west->receiver().next_batch()) {
            ++writes;
            if (write.kind == Write::Kind::remove)
                tree.removed(write.path, {});
            else
                tree.put({write.path, write.content, {}});
        }
        tree.take_changed();
        west->receiver().written();
    }
    void talk(int rounds = 10) {
        for (int i = 0; i < rounds; ++i) {
            send(*west, *east);
            send(*east, *west);
            store();
        }
    }

    Exporter::Views services;
    catalog::RemoteTree tree;
    std::optional<Conversation> east;
    std::optional<Conversation> west;
    TimePoint now = TimePoint() + 1000s;
    std::size_t bytes = 0;
    std::size_t writes = 0;
};

TEST_F(ConversationTest, a_new_link_sends_little_more_than_what_has_changed) {
    for (int i = 0; i < 1000; ++i) services.push_back(service_of(i, 80));
    link();
    EXPECT_EQ(west->current_at(), std::nullopt);
    talk();
    ASSERT_EQ(tree.size(), 1000U);
    const auto bytes_of_all = bytes;

    services.front() = service_of(0, 81);
    services.back() = service_of(1000, 80);
    link();
    talk();

    EXPECT_EQ(writes, 3U);
    EXPECT_LT(bytes, bytes_of_all / 20);
    EXPECT_EQ(tree.services().at("web0").front().instances.front().record.port(), 81);
    EXPECT_FALSE(tree.services().contains("web999"));
    EXPECT_EQ(west->round_trip(), 80ms);
}

TEST_F(ConversationTest, is_not_current_while_changes_are_not_stored) {
    link();
    talk(50);
    EXPECT_LT(now - west->current_at().value(), 2s);

    auto step = support::publication(2);
    step.services.push_back({nullptr, service_of(1, 80)});
    east->exporter().publish(step, now);
    for (int i = 0; i < 100; ++i) {
        send(*west, *east);
        send(*east, *west);
    }

    EXPECT_GT(now - west->current_at().value(), 7s);
    EXPECT_FALSE(west->find_ending(now));
}

TEST_F(ConversationTest, is_not_current_and_then_ends_if_only_one_direction_works) {
    link();
    talk();

    for (int i = 0; i < 300; ++i) send(*east, *west);

    EXPECT_GT(now - west->current_at().value(), 10s);
    EXPECT_EQ(east->find_ending(now).value().why, does_not_answer);
}

TEST_F(ConversationTest, is_not_current_while_the_other_core_takes_no_writes) {
    link();
    east->set_written(now);

    talk(125);

    EXPECT_GT(now - west->current_at().value(), 6s);
}

TEST_F(ConversationTest, tells_of_a_drain_at_once) {
    link();
    talk();

    east->set_draining(true);
    send(*east, *west);

    EXPECT_EQ(west->is_other_draining(), true);
}

TEST_F(ConversationTest, ends_on_nonsense) {
    link();

    west->receive("\x1b[31m", now);

    EXPECT_TRUE(west->find_ending(now).value().is_fault);
    EXPECT_TRUE(check_greeting("{}").value().is_fault);
    EXPECT_EQ(check_greeting(R"({"end":"why"})").value().why, "why");
    EXPECT_FALSE(check_greeting(R"({"version":7})"));
}

}  // namespace
}  // namespace agent::remote
